// The adapter of etcd's Raft library. docs/reference/adapters.md describes the events and answers.
package main

import (
	cryptorand "crypto/rand"
	"encoding/json"
	"io"
	"log"
	"math/rand"
	"os"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// An election timeout lasts for this many ticks, and a heartbeat interval for one, as in etcd.
const electionTicks = 10

type object = map[string]any

type entry struct {
	Term  uint64 `json:"term"`
	Value string `json:"value"`
}

type event struct {
	Event    string
	Process  uint64
	Forget   []uint64
	ID       uint64
	Seed     int64
	Saved    struct{ Term, Vote uint64 }
	Log      []entry
	Body     *pb.Message
	Value    string
	Settings struct {
		Nodes           uint64
		ElectionTimeout int64 `json:"election_timeout"`
		PreVote         bool  `json:"pre_vote"`
		CheckQuorum     bool  `json:"check_quorum"`
	}
}

// A server is one process of a node. It is also the library's storage.
type server struct {
	*raft.MemoryStorage
	node       *raft.RawNode
	random     *rand.Rand
	tick       int64 // in nanoseconds
	voters     []uint64
	term, vote uint64 // as last saved
}

// InitialState replaces that of MemoryStorage, which takes its voters only from a snapshot.
func (s *server) InitialState() (*pb.HardState, *pb.ConfState, error) {
	return &pb.HardState{Term: new(s.term), Vote: new(s.vote)}, &pb.ConfState{Voters: s.voters}, nil
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func (s *server) start(e event) {
	s.MemoryStorage = raft.NewMemoryStorage()
	s.tick = e.Settings.ElectionTimeout / electionTicks
	s.term, s.vote = e.Saved.Term, e.Saved.Vote
	for i := range e.Settings.Nodes {
		s.voters = append(s.voters, i+1)
	}
	for i, saved := range e.Log {
		check(s.Append([]*pb.Entry{{Index: new(uint64(i + 1)), Term: new(saved.Term), Data: []byte(saved.Value)}}))
	}
	node, err := raft.NewRawNode(&raft.Config{
		ID:              e.ID,
		ElectionTick:    electionTicks,
		HeartbeatTick:   1,
		Storage:         s,
		MaxSizePerMsg:   1 << 20,
		MaxInflightMsgs: 256,
		PreVote:         e.Settings.PreVote,
		CheckQuorum:     e.Settings.CheckQuorum,
	})
	check(err)
	s.node = node
}

func (s *server) handle(e event) object {
	// The library draws its election timeouts from this global variable.
	cryptorand.Reader = s.random
	actions := []object{}
	// The errors of Step, Propose and Campaign say that the input was dropped, which the network may do too.
	switch e.Event {
	case "start":
		s.start(e)
		actions = append(actions, object{"do": "timer", "name": "tick", "after": s.random.Int63n(s.tick)})
	case "timer":
		s.node.Tick()
		actions = append(actions, object{"do": "timer", "name": "tick", "after": s.tick})
	case "message":
		_ = s.node.Step(e.Body)
	case "propose":
		_ = s.node.Propose([]byte(e.Value))
	case "campaign":
		_ = s.node.Campaign()
	}
	for s.node.HasReady() {
		ready := s.node.Ready()
		actions = append(actions, s.persist(ready)...)
		for _, message := range ready.Messages {
			actions = append(actions, object{"do": "send", "to": message.GetTo(), "kind": message.GetType().String(), "body": message})
		}
		s.node.Advance(ready)
	}
	status := s.node.BasicStatus()
	role := "follower" // a pre-candidate too, since it has not begun a term
	switch status.RaftState {
	case raft.StateCandidate:
		role = "candidate"
	case raft.StateLeader:
		role = "leader"
	}
	return object{"role": role, "term": status.GetTerm(), "commit": status.GetCommit(), "leader": status.Lead, "actions": actions}
}

// persist returns the writes of a Ready. The commit index needs no fsync, and so is left out.
func (s *server) persist(ready raft.Ready) (actions []object) {
	if state := ready.HardState; !raft.IsEmptyHardState(state) && (state.GetTerm() != s.term || state.GetVote() != s.vote) {
		s.term, s.vote = state.GetTerm(), state.GetVote()
		actions = append(actions, object{"do": "save", "term": s.term, "vote": s.vote})
	}
	if len(ready.Entries) > 0 {
		check(s.Append(ready.Entries))
		var entries []entry
		for _, added := range ready.Entries {
			entries = append(entries, entry{added.GetTerm(), string(added.GetData())})
		}
		actions = append(actions, object{"do": "append", "after": ready.Entries[0].GetIndex() - 1, "entries": entries})
	}
	return actions
}

func main() {
	raft.SetLogger(&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)})
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	servers := map[uint64]*server{}
	for input.More() {
		var e event
		check(input.Decode(&e))
		switch e.Event {
		case "hello":
			check(output.Encode(object{"campaign": true, "messages": []string{
				"MsgApp", "MsgAppResp", "MsgHeartbeat", "MsgHeartbeatResp",
				"MsgPreVote", "MsgPreVoteResp", "MsgVote", "MsgVoteResp",
			}}))
			continue
		case "start":
			for _, process := range e.Forget {
				delete(servers, process)
			}
			servers[e.Process] = &server{random: rand.New(rand.NewSource(e.Seed))}
		}
		check(output.Encode(servers[e.Process].handle(e)))
	}
}
