// Command clientgo elects a leader with client-go, in the way that kube-scheduler does
// (cmd/kube-scheduler/app/server.go and options/options.go).
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// A countingLock remembers the number of transitions that it last wrote, from which the term follows.
type countingLock struct {
	resourcelock.Interface
	transitions int
}

func (l *countingLock) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	l.transitions = record.LeaderTransitions
	return l.Interface.Update(ctx, record)
}

func main() {
	var election leaderelection.LeaderElectionConfig
	flag.DurationVar(&election.LeaseDuration, "lease_duration", 0, "")
	flag.DurationVar(&election.RenewDeadline, "renew_deadline", 0, "")
	flag.DurationVar(&election.RetryPeriod, "retry_period", 0, "")
	flag.BoolVar(&election.ReleaseOnCancel, "release_on_cancel", false, "")
	flag.Parse()

	// With TLS, client-go uses HTTP/2 and its health checks, as it does in a cluster. The rate limit is
	// that of kube-scheduler.
	config := &rest.Config{Host: "https://" + os.Getenv("SERVERS"), QPS: 50, Burst: 100}
	config.Insecure, config.ContentType = true, "application/json"
	identity := resourcelock.ResourceLockConfig{Identity: string(uuid.NewUUID())}
	// This function derives the request timeout from the renew deadline.
	lock, err := resourcelock.NewFromKubeconfig(
		resourcelock.LeasesResourceLock, "default", "leader", identity, config, election.RenewDeadline)
	if err != nil {
		panic(err)
	}
	counted := &countingLock{Interface: lock}
	election.Lock = counted
	election.Callbacks = leaderelection.LeaderCallbacks{
		OnStartedLeading: func(ctx context.Context) {
			fmt.Println("leading", counted.transitions+1)
			<-ctx.Done()
			fmt.Println("following")
		},
		OnStoppedLeading: func() { os.Exit(0) },
	}
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	leaderelection.RunOrDie(ctx, election)
}
