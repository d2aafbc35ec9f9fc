package main

import (
	"github.com/hashicorp/raft"

	"leadersim/conformance/internal/support"
)

// A store is the library's in-memory store, made durable by a journal.
type store struct {
	*raft.InmemStore
	journal support.Journal[change]
}

type change struct {
	Logs     []*raft.Log
	Key      []byte
	Text     []byte
	Number   uint64
	From, To uint64
}

func openStore() *store {
	memory := raft.NewInmemStore()
	return &store{memory, support.OpenJournal(func(c change) {
		memory.StoreLogs(c.Logs)
		memory.Set(c.Key, c.Text)
		memory.SetUint64(c.Key, c.Number)
		if c.To > 0 {
			memory.DeleteRange(c.From, c.To)
		}
	})}
}

func (s *store) StoreLog(l *raft.Log) error    { return s.StoreLogs([]*raft.Log{l}) }
func (s *store) StoreLogs(l []*raft.Log) error { return s.journal.Append(change{Logs: l}) }
func (s *store) DeleteRange(a, b uint64) error { return s.journal.Append(change{From: a, To: b}) }
func (s *store) Set(k, v []byte) error         { return s.journal.Append(change{Key: k, Text: v}) }
func (s *store) SetUint64(k []byte, v uint64) error {
	return s.journal.Append(change{Key: k, Number: v})
}
