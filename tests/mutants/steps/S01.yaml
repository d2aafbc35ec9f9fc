description: A pre-vote that arrives after the election has begun is not a vote.
protocol: {name: raft, nodes: 3, pre_vote: true}
steps:
- {node: n2, timer: election}
- {node: n1, receive: PreVote, from: n2}
- {node: n3, receive: PreVote, from: n2}
- {node: n2, receive: PreVoteReply, from: n1}
- {node: n2, receive: PreVoteReply, from: n3}
