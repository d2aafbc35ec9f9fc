description: A late AppendEntries moves a follower's commit index back.
protocol: {name: 'validation.libraries.specs:RAFT_IO', max_batch: 1}
steps:
- {node: n3, repeat: tick}
- {node: n1, receive: PreVote, from: n3}
- {node: n3, receive: PreVoteReply, from: n1}
- {node: n1, receive: RequestVote, from: n3}
- {node: n3, receive: RequestVoteReply, from: n1}
- {node: n2, receive: AppendEntries, from: n3}
- {node: n1, receive: AppendEntries, from: n3}
- {node: n3, receive: AppendEntriesReply, from: n1}
- {node: n3, request: get}
- {node: n3, receive: AppendEntriesReply, from: n2}
- {node: n3, request: get}
- {node: n1, receive: AppendEntries, from: n3, nth: 2}
- {node: n1, receive: AppendEntries, from: n3}
- {node: n3, request: put}
- {node: n1, receive: AppendEntries, from: n3}
- {node: n2, receive: AppendEntries, from: n3}
- {node: n3, receive: AppendEntriesReply, from: n1}
- {node: n3, receive: AppendEntriesReply, from: n2}
- {node: n2, receive: AppendEntries, from: n3}
- {node: n3, receive: AppendEntriesReply, from: n2, nth: 2}
- {node: n3, receive: AppendEntriesReply, from: n2}
- {node: n2, receive: AppendEntries, from: n3}
- {node: n2, receive: AppendEntries, from: n3, nth: 6}
