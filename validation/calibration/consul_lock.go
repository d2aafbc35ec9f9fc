// A contender for measure_consul_lock.py. It uses api.Lock with the options of Vault's Consul backend, and
// tries again as Vault's standby loop does. It prints the same lines as `consul lock -verbose`.
package main

import (
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/hashicorp/consul/api/v2"
)

func main() {
	ttl := flag.String("ttl", "15s", "the TTL of the session")
	delay := flag.Duration("lock-delay", 15*time.Second, "the lock-delay of the session")
	flag.Parse()
	client, _ := api.NewClient(api.DefaultConfig())
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	for {
		options := api.LockOptions{Key: "job/.lock", SessionTTL: *ttl, LockDelay: *delay, MonitorRetries: 5}
		lock, _ := client.LockOpts(&options)
		lost, err := lock.Lock(nil)
		if err != nil {
			time.Sleep(10 * time.Second)
			continue
		}
		fmt.Println("Starting handler")
		select {
		case <-lost:
			fmt.Println("Lock lost")
			lock.Unlock()
		case <-stop:
			lock.Unlock()
			return
		}
	}
}
