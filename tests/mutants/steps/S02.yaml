description: The reply to a snapshot does not acknowledge the entries that follow the snapshot.
protocol: {name: raft, nodes: 3, snapshot_entries: 2}
steps:
- {node: n3, timer: election}
- {node: n2, receive: RequestVote, from: n3}
- {node: n3, receive: RequestVoteReply, from: n2}
- {node: n2, receive: AppendEntries, from: n3}
- {node: n3, receive: AppendEntriesReply, from: n2}
# n3 commits the entries 2 and 3 one by one, and compacts up to 2. n2 commits both at once, and compacts up to 3.
- {node: n3, request: get}
- {node: n3, request: get}
- {node: n3, timer: heartbeat}
- {node: n2, receive: AppendEntries, from: n3}
- {node: n2, receive: AppendEntries, from: n3}
- {node: n3, receive: AppendEntriesReply, from: n2}
- {node: n3, receive: AppendEntriesReply, from: n2}
- {node: n3, timer: heartbeat}
- {node: n2, receive: AppendEntries, from: n3}
# Each appends its own entry 4.
- {node: n3, request: get}
- {node: n2, timer: election}
- {node: n1, receive: RequestVote, from: n2}
- {node: n2, receive: RequestVoteReply, from: n1}
# In its next term n2 finds that conflict, and backs up into its snapshot.
- {node: n2, do: power_off}
- {node: n2, do: restart}
- {node: n2, timer: election}
- {node: n1, receive: RequestVote, from: n2}
- {node: n2, receive: RequestVoteReply, from: n1}
- {node: n3, receive: AppendEntries, from: n2, nth: 2}
- {node: n2, receive: AppendEntriesReply, from: n3}
- {node: n3, receive: InstallSnapshot, from: n2}
- {node: n2, receive: InstallSnapshotReply, from: n3}
