description: The target of an aborted transfer cannot win without the entries that were committed since.
protocol: {name: raft, nodes: 3, leadership_transfer: true}
steps:
- {node: n1, timer: election}
- {node: n2, receive: RequestVote, from: n1}
- {node: n1, receive: RequestVoteReply, from: n2}
- {node: n2, receive: AppendEntries, from: n1}
- {node: n3, receive: AppendEntries, from: n1}
- {node: n1, receive: AppendEntriesReply, from: n2}
- {node: n1, receive: AppendEntriesReply, from: n3}
- {node: n1, transfer: n3}
- {node: n1, timer: transfer}
- {node: n1, request: put}
- {node: n2, receive: AppendEntries, from: n1}
- {node: n1, receive: AppendEntriesReply, from: n2}
- {node: n3, receive: TimeoutNow, from: n1}
- {node: n2, receive: TransferRequestVote, from: n3}
- {node: n3, receive: RequestVoteReply, from: n2}
