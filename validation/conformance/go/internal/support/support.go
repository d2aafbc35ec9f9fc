// Package support has what the programs share: error handling and durable storage.
package support

import (
	"encoding/json"
	"os"
)

// Must returns value, or panics if there is an error.
func Must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// A Journal is a file of changes. It replaces bbolt and etcd's WAL, which need mmap and flock.
type Journal[T any] struct {
	file  *os.File
	apply func(T)
}

// OpenJournal calls apply for each change that was written before, and for each one that is appended later.
func OpenJournal[T any](apply func(T)) Journal[T] {
	file := Must(os.OpenFile("/journal", os.O_RDWR, 0))
	for changes := json.NewDecoder(file); ; {
		var change T
		if changes.Decode(&change) != nil {
			return Journal[T]{file, apply}
		}
		apply(change)
	}
}

// Append applies a change and writes it to the disk. Every write to the simulated file is synchronous.
func (j Journal[T]) Append(change T) error {
	j.apply(change)
	return json.NewEncoder(j.file).Encode(change)
}
