//! The adapter of TiKV's raft-rs.

use adapters::{Random, Server, list, number, serve, text};
use protobuf::ProtobufEnum;
use raft::StateRole;
use raft::prelude::{Config, Entry, Message, MessageType, RawNode};
use raft::storage::MemStorage;
use serde_json::{Value, json};

/// An election timeout lasts for this many ticks, and a heartbeat interval for one.
const ELECTION_TICKS: u64 = 10;

struct RaftServer {
    node: RawNode<MemStorage>,
    random: Random,
    /// The length of a tick, in nanoseconds.
    tick: u64,
    /// The current election timeout, in ticks.
    timeout: u64,
    /// The term and the vote, as last saved.
    saved: (u64, u64),
}

fn read_entries(after: u64, written: &Value) -> Vec<Entry> {
    let read = |(entry, index): (&Value, u64)| Entry {
        index,
        term: number(&entry["term"]),
        data: text(&entry["value"]).to_string().into(),
        ..Default::default()
    };
    list(written).iter().zip(after + 1..).map(read).collect()
}

fn write_entries(entries: &[Entry]) -> Vec<Value> {
    let write = |entry: &Entry| json!({"term": entry.term, "value": std::str::from_utf8(&entry.data).unwrap()});
    entries.iter().map(write).collect()
}

fn read_message(event: &Value, to: u64) -> Message {
    let body = &event["body"];
    let field = |name: &str| body[name].as_u64().unwrap_or(0);
    let mut message = Message {
        msg_type: *MessageType::values().iter().find(|kind| event["kind"] == format!("{kind:?}")).unwrap(),
        from: number(&event["from"]),
        to,
        term: field("term"),
        index: field("index"),
        log_term: field("log_term"),
        commit: field("commit"),
        commit_term: field("commit_term"),
        reject: body["reject"] == true,
        reject_hint: field("reject_hint"),
        ..Default::default()
    };
    if body["entries"].is_array() {
        message.entries = read_entries(field("first") - 1, &body["entries"]).into();
    }
    message
}

/// Return the action that sends a message. Fields with their default are left out, which keeps diagrams short.
fn send(message: &Message) -> Value {
    let mut body = json!({
        "term": message.term,
        "index": message.index,
        "log_term": message.log_term,
        "commit": message.commit,
        "commit_term": message.commit_term,
        "reject": message.reject,
        "reject_hint": message.reject_hint,
    });
    body.as_object_mut().unwrap().retain(|_, value| *value != 0 && *value != false);
    if let Some(first) = message.entries.first() {
        body["first"] = json!(first.index);
        body["entries"] = json!(write_entries(&message.entries));
    }
    json!({"do": "send", "to": message.to, "kind": format!("{:?}", message.msg_type), "body": body})
}

impl RaftServer {
    /// Return the actions of one `Ready`, in the order that the library's documentation gives.
    fn take_ready(&mut self) -> Vec<Value> {
        let mut ready = self.node.ready();
        let mut actions: Vec<Value> = ready.take_messages().iter().map(send).collect();
        // The commit index needs no fsync, and so is left out.
        if let Some(state) = ready.hs().filter(|state| (state.term, state.vote) != self.saved) {
            self.saved = (state.term, state.vote);
            actions.push(json!({"do": "save", "term": state.term, "vote": state.vote}));
        }
        if let Some(first) = ready.entries().first() {
            self.node.store().wl().append(ready.entries()).unwrap();
            actions.push(json!({"do": "append", "after": first.index - 1, "entries": write_entries(ready.entries())}));
        }
        actions.extend(ready.take_persisted_messages().iter().map(send));
        actions.extend(self.node.advance(ready).take_messages().iter().map(send));
        self.node.advance_apply();
        actions
    }
}

impl Server for RaftServer {
    fn hello() -> Value {
        json!({"campaign": true, "messages": [
            "MsgAppend", "MsgAppendResponse", "MsgHeartbeat", "MsgHeartbeatResponse",
            "MsgRequestPreVote", "MsgRequestPreVoteResponse", "MsgRequestVote", "MsgRequestVoteResponse",
        ]})
    }

    fn start(event: &Value) -> Self {
        let settings = &event["settings"];
        let saved = (number(&event["saved"]["term"]), number(&event["saved"]["vote"]));
        let storage = MemStorage::new_with_conf_state((1..=number(&settings["nodes"]), vec![]));
        storage.wl().mut_hard_state().term = saved.0;
        storage.wl().mut_hard_state().vote = saved.1;
        storage.wl().append(&read_entries(0, &event["log"])).unwrap();
        let config = Config {
            id: number(&event["id"]),
            election_tick: ELECTION_TICKS as usize,
            heartbeat_tick: 1,
            max_size_per_msg: 1 << 20,
            pre_vote: settings["pre_vote"] == true,
            check_quorum: settings["check_quorum"] == true,
            ..Default::default()
        };
        let node = RawNode::new(&config, storage, &slog::Logger::root(slog::Discard, slog::o!())).unwrap();
        let mut random = Random(number(&event["seed"]));
        let timeout = ELECTION_TICKS + random.below(ELECTION_TICKS);
        RaftServer { node, random, tick: number(&settings["election_timeout"]) / ELECTION_TICKS, timeout, saved }
    }

    fn handle(&mut self, event: &Value) -> Value {
        // The library draws its timeout from `thread_rng`, which has no seed. This overwrites the draw.
        self.node.raft.set_randomized_election_timeout(self.timeout as usize);
        let before = (self.node.raft.term, self.node.raft.state);
        let mut actions = vec![];
        // The errors of step, propose and campaign say that the input was dropped, which the network may do too.
        match text(&event["event"]) {
            "start" => actions.push(json!({"do": "timer", "name": "tick", "after": self.random.below(self.tick)})),
            "timer" => {
                self.node.tick();
                actions.push(json!({"do": "timer", "name": "tick", "after": self.tick}));
            }
            "message" => drop(self.node.step(read_message(event, self.node.raft.id))),
            "propose" => drop(self.node.propose(vec![], text(&event["value"]).into())),
            _ => drop(self.node.campaign()),
        }
        while self.node.has_ready() {
            actions.extend(self.take_ready());
        }
        let raft = &self.node.raft;
        if before != (raft.term, raft.state) && raft.state != StateRole::PreCandidate {
            self.timeout = ELECTION_TICKS + self.random.below(ELECTION_TICKS); // where the library draws anew
        }
        let role = match raft.state {
            StateRole::Follower | StateRole::PreCandidate => "follower",
            StateRole::Candidate => "candidate",
            StateRole::Leader => "leader",
        };
        json!({"role": role, "term": raft.term, "commit": raft.raft_log.committed, "leader": raft.leader_id, "actions": actions})
    }
}

fn main() {
    serve::<RaftServer>()
}
