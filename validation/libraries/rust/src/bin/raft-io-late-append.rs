//! Shows without leadersim that a late AppendEntries moves the commit index of a raft-io follower back.
//! The nodes have the default settings, and write all messages themselves. The exit code is 0 if the bug shows.

use raft_io::{Action, Event, Message, RaftConfig, RaftNode};
use std::collections::VecDeque;

const LEADER: u64 = 1;
const FOLLOWER: u64 = 3;
/// The follower misses this many entries, which are more than three batches of 64.
const ENTRIES: u64 = 200;

struct Cluster {
    nodes: Vec<RaftNode>,
    /// The messages that are on their way to `FOLLOWER`. All others arrive at once.
    in_flight: VecDeque<Message>,
}

impl Cluster {
    fn node(&mut self, id: u64) -> &mut RaftNode {
        &mut self.nodes[id as usize - 1]
    }

    fn step(&mut self, id: u64, event: Event) {
        for action in self.node(id).step(event).unwrap() {
            match action {
                Action::Send { to: FOLLOWER, message } => self.in_flight.push_back(message),
                Action::Send { to, message } => self.step(to, Event::Message(message)),
                _ => {}
            }
        }
    }

    fn wait_for_message(&mut self) -> Message {
        while self.in_flight.is_empty() {
            self.step(LEADER, Event::Tick);
        }
        self.in_flight.pop_front().unwrap()
    }

    fn catch_up_to(&mut self, index: u64) {
        while self.node(FOLLOWER).commit_index() < index {
            let message = self.wait_for_message();
            self.step(FOLLOWER, Event::Message(message));
        }
    }
}

fn main() {
    let create = |id| RaftNode::new(RaftConfig::new(id, (1..=3).filter(|peer| *peer != id)));
    let mut cluster = Cluster { nodes: (1..=3).map(create).collect(), in_flight: VecDeque::new() };
    while !cluster.node(LEADER).is_leader() {
        cluster.step(LEADER, Event::Tick);
    }
    for _ in 0..ENTRIES {
        cluster.step(LEADER, Event::Propose(vec![1]));
    }
    cluster.in_flight.clear(); // The follower was cut off until now.

    // The first batch is overtaken by its repetition, and by the second batch.
    let late = cluster.wait_for_message();
    cluster.catch_up_to(ENTRIES / 2);
    let before = cluster.node(FOLLOWER).commit_index();
    cluster.step(FOLLOWER, Event::Message(late));
    let after = cluster.node(FOLLOWER).commit_index();
    println!("commit index {before}, then {after}, with {} entries applied", cluster.node(FOLLOWER).last_applied());

    cluster.catch_up_to(ENTRIES);
    println!("commit index in the end: {}", cluster.node(FOLLOWER).commit_index());
    assert!(after < before, "the commit index did not fall");
}
