"""Textbook election algorithms and alternatives to Raft, all without a replicated log.

Bully and ring assume bounded message delay. Multi-Paxos, Viewstamped Replication and Omni-Paxos need a
majority. README.md maps each rule to its source, function and test.
"""
