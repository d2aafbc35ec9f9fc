// Command etcdraft runs etcd's raft with the settings of the etcd server. The library has no clock, network or
// disk, so this program supplies them, after etcd's server/etcdserver/raft.go.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"leadersim/conformance/internal/support"
)

type change struct {
	State   *pb.HardState
	Entries []*pb.Entry
}

func main() {
	heartbeat := flag.Duration("heartbeat_interval", 100*time.Millisecond, "")
	election := flag.Duration("election_timeout", time.Second, "")
	preVote := flag.Bool("pre_vote", true, "")
	writeInterval := flag.Duration("write_interval", 0, "the time between the leader's proposals")
	flag.Parse()

	servers := strings.Split(os.Getenv("SERVERS"), ",")
	me := uint64(slices.Index(servers, os.Getenv("ADDRESS")) + 1)
	var voters []uint64
	for i := range servers {
		voters = append(voters, uint64(i+1))
	}

	storage, one := raft.NewMemoryStorage(), new(uint64(1))
	storage.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: one, Term: one, ConfState: &pb.ConfState{Voters: voters}}})
	storage.SetHardState(&pb.HardState{Term: one, Commit: one})
	keep := func(c change) {
		if storage.Append(c.Entries); !raft.IsEmptyHardState(c.State) {
			storage.SetHardState(c.State)
		}
	}
	journal := support.OpenJournal(keep)
	node := raft.RestartNode(&raft.Config{
		ID: me, ElectionTick: int(*election / *heartbeat), HeartbeatTick: 1, CheckQuorum: true, PreVote: *preVote,
		Storage: storage, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 512,
		Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	peers := map[uint64]*peer{}
	for i, address := range servers {
		if voters[i] != me {
			peers[voters[i]] = startPeer(me, address, time.Second+*election, node)
		}
	}
	go serve(os.Getenv("ADDRESS"), peers, node)
	go func() {
		for range time.Tick(*writeInterval) {
			if node.Status().Lead == me {
				node.Propose(context.Background(), []byte{0})
			}
		}
	}()
	go stopOnSignal(node, me, me%uint64(len(servers))+1, *heartbeat, 5*time.Second+2**election)

	time.Sleep(rand.N(*heartbeat)) // Real servers do not start at the same instant, so their ticks are out of phase.
	for ticks := time.Tick(*heartbeat); ; {
		select {
		case <-ticks:
			node.Tick()
		case ready := <-node.Ready():
			if c := (change{ready.HardState, ready.Entries}); ready.MustSync {
				journal.Append(c)
			} else {
				keep(c)
			}
			if state, _, _ := storage.InitialState(); ready.SoftState != nil && ready.RaftState == raft.StateLeader {
				fmt.Println("leading", state.GetTerm())
			} else if ready.SoftState != nil {
				fmt.Println("following")
			}
			for _, message := range ready.Messages {
				peers[message.GetTo()].send(message)
			}
			node.Advance()
		}
	}
}

// stopOnSignal exits on SIGTERM. A leader first transfers its leadership, as EtcdServer.MoveLeader does.
func stopOnSignal(node raft.Node, me, successor uint64, interval, timeout time.Duration) {
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	if <-stop; node.Status().Lead == me {
		node.TransferLeadership(context.Background(), me, successor)
		for start := time.Now(); node.Status().Lead != successor && time.Since(start) < timeout; {
			time.Sleep(interval)
		}
	}
	os.Exit(0)
}
