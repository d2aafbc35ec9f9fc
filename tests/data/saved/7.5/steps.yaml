description: A vote survives a restart.
protocol: {name: raft, nodes: 3}
steps:
- {node: n1, timer: election}
- {node: n3, timer: election}
- {node: n2, receive: RequestVote, from: n1}
- {node: n1, receive: RequestVoteReply, from: n2}
- {node: n2, do: crash}
- {node: n2, do: restart}
- {node: n2, receive: RequestVote, from: n3}
- {node: n3, receive: RequestVoteReply, from: n2}
