description: The reply to a snapshot does not acknowledge the entries that follow the snapshot.
protocol: {name: raft, nodes: 3, snapshot_entries: 2, batch_delay: 120647us}
steps:
- {node: n3, timer: election}
- {node: n2, receive: RequestVote, from: n3}
- {node: n3, receive: RequestVoteReply, from: n2}
- {node: n1, receive: AppendEntries, from: n3}
- {node: n2, receive: AppendEntries, from: n3}
- {node: n2, timer: election}
- {node: n1, receive: RequestVote, from: n2}
- {node: n2, receive: RequestVoteReply, from: n1}
- {node: n3, receive: AppendEntries, from: n2}
- {node: n1, receive: AppendEntries, from: n2}
- {node: n2, receive: AppendEntriesReply, from: n1}
- {node: n1, timer: election}
- {node: n2, request: get}
- {node: n2, receive: AppendEntriesReply, from: n3}
- {node: n3, receive: AppendEntries, from: n2}
- {node: n2, do: power_off}
- {node: n2, do: restart}
- {node: n2, receive: RequestVote, from: n1}
- {node: n1, receive: RequestVoteReply, from: n2}
- {node: n2, receive: AppendEntries, from: n1}
- {node: n2, timer: election}
- {node: n3, receive: RequestVote, from: n2}
- {node: n2, receive: RequestVoteReply, from: n3}
- {node: n3, receive: AppendEntries, from: n2, nth: 2}
- {node: n2, receive: AppendEntriesReply, from: n3}
- {node: n3, receive: InstallSnapshot, from: n2}
- {node: n2, receive: InstallSnapshotReply, from: n3}
