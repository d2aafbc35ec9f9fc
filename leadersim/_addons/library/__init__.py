"""Protocols whose nodes live in another program, such as a Raft library in Go or Rust."""
