// Command hashicorp runs hashicorp/raft on its own TCP transport, with the transport settings of Consul.
package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"reflect"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"leadersim/conformance/internal/support"
)

// noState ignores commands. No run is long enough for a snapshot.
type noState struct{ raft.FSM }

func (noState) Apply(*raft.Log) any { return nil }

func main() {
	config := raft.DefaultConfig()
	flag.DurationVar(&config.HeartbeatTimeout, "heartbeat_timeout", config.HeartbeatTimeout, "")
	flag.DurationVar(&config.ElectionTimeout, "election_timeout", config.ElectionTimeout, "")
	flag.DurationVar(&config.LeaderLeaseTimeout, "leader_lease_timeout", config.LeaderLeaseTimeout, "")
	preVote := flag.Bool("pre_vote", true, "")
	nonvoters := flag.Int("nonvoters", 0, "how many of the last servers have no vote")
	transfer := flag.Bool("leadership_transfer", false, "call LeadershipTransfer on SIGTERM")
	writeInterval := flag.Duration("write_interval", 0, "the time between the leader's proposals")
	flag.Parse()

	me, changes := os.Getenv("ADDRESS"), make(chan bool, 16)
	config.LocalID, config.NotifyCh = raft.ServerID(me), changes
	if field := reflect.ValueOf(config).Elem().FieldByName("PreVoteDisabled"); field.IsValid() { // since v1.7.0
		field.SetBool(!*preVote)
	}
	config.LogLevel, config.LogOutput = "OFF", io.Discard
	var members raft.Configuration
	for _, peer := range strings.Split(os.Getenv("SERVERS"), ",") {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(peer), Address: raft.ServerAddress(peer)})
	}
	for i := range *nonvoters {
		members.Servers[len(members.Servers)-1-i].Suffrage = raft.Nonvoter
	}
	transport := support.Must(raft.NewTCPTransport(me, nil, 3, 10*time.Second, io.Discard))
	store, snapshots := openStore(), raft.NewInmemSnapshotStore()
	raft.BootstrapCluster(config, store, store, snapshots, transport, members) // It refuses after a restart.
	node := support.Must(raft.NewRaft(config, noState{}, store, store, snapshots, transport))

	go func() {
		stop := make(chan os.Signal, 1)
		signal.Notify(stop, syscall.SIGTERM)
		if <-stop; *transfer && node.State() == raft.Leader {
			node.LeadershipTransfer().Error()
		}
		os.Exit(0)
	}()
	go func() {
		for range time.Tick(*writeInterval) {
			if node.State() == raft.Leader {
				node.Apply([]byte{0}, 0)
			}
		}
	}()
	for leads := range changes {
		if leads {
			fmt.Println("leading", support.Must(store.GetUint64([]byte("CurrentTerm"))))
		} else {
			fmt.Println("following")
		}
	}
}
