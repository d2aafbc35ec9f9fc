//! The adapter of raft-io.

use adapters::{Random, Server, list, number, serve, text};
use raft_io::*;
use serde_json::{Value, from_value, json};
use std::cell::RefCell;

/// The library's shortest election timeout lasts for this many ticks.
const ELECTION_TICKS: u64 = 10;

struct RaftServer {
    node: RaftNode<RecordingLog>,
    /// The length of a tick, in nanoseconds.
    tick: u64,
}

/// The library writes to its log itself, so this one turns each write into an action.
struct RecordingLog {
    memory: MemoryLog,
    /// This is a cell because a node lends its log only for reading.
    writes: RefCell<Vec<Value>>,
}

impl RaftLog for RecordingLog {
    fn last_index(&self) -> Index {
        self.memory.last_index()
    }

    fn last_term(&self) -> Term {
        self.memory.last_term()
    }

    fn term_at(&self, index: Index) -> Option<Term> {
        self.memory.term_at(index)
    }

    fn entry(&self, index: Index) -> Option<LogEntry> {
        self.memory.entry(index)
    }

    fn hard_state(&self) -> HardState {
        self.memory.hard_state()
    }

    /// Every write counts as synced before the messages of its event leave, so a missing sync goes unnoticed.
    fn sync(&mut self) -> Result<()> {
        Ok(())
    }

    fn append(&mut self, entries: &[LogEntry]) -> Result<()> {
        let after = self.memory.last_index();
        self.writes.get_mut().push(json!({"do": "append", "after": after, "entries": write_entries(entries)}));
        self.memory.append(entries)
    }

    fn truncate(&mut self, from: Index) -> Result<()> {
        self.writes.get_mut().push(json!({"do": "append", "after": from - 1, "entries": []}));
        self.memory.truncate(from)
    }

    fn set_hard_state(&mut self, state: HardState) -> Result<()> {
        self.writes.get_mut().push(json!({"do": "save", "term": state.term, "vote": state.voted_for}));
        self.memory.set_hard_state(state)
    }
}

fn read_entries(after: u64, written: &Value) -> Vec<LogEntry> {
    let read = |(entry, index): (&Value, u64)| LogEntry::new(number(&entry["term"]), index, text(&entry["value"]).into());
    list(written).iter().zip(after + 1..).map(read).collect()
}

fn write_entries(entries: &[LogEntry]) -> Value {
    entries.iter().map(|entry| json!({"term": entry.term, "value": String::from_utf8_lossy(&entry.command)})).collect()
}

/// Define `KINDS`, `write_message` and `read_message` from the fields of each kind. A field after `+` has entries.
macro_rules! messages {
    ($($kind:ident: $($field:ident)* $(+ $entries:ident)?;)*) => {
        const KINDS: &[&str] = &[$(stringify!($kind)),*];

        fn write_message(message: Message) -> (&'static str, Value) {
            match message {
                $(Message::$kind(body) => (stringify!($kind), json!({
                    $((stringify!($field)): body.$field,)*
                    $("entries": write_entries(&body.$entries),)?
                })),)*
                other => unreachable!("{other:?}"),
            }
        }

        fn read_message(kind: &str, body: &Value) -> Message {
            match kind {
                $(stringify!($kind) => Message::$kind($kind {
                    $($field: from_value(body[stringify!($field)].clone()).unwrap(),)*
                    $($entries: read_entries(number(&body["prev_log_index"]), &body["entries"]),)?
                }),)*
                other => unreachable!("{other}"),
            }
        }
    };
}

messages! {
    AppendEntries: term leader prev_log_index prev_log_term leader_commit + entries;
    PreVote: term candidate last_log_index last_log_term;
    PreVoteReply: term vote_granted from;
    RequestVote: term candidate last_log_index last_log_term force;
    RequestVoteReply: term vote_granted from;
    AppendEntriesReply: term success from match_index conflict_index conflict_term;
}

impl Server for RaftServer {
    fn hello() -> Value {
        json!({"messages": KINDS})
    }

    fn start(event: &Value) -> Self {
        let (id, settings, saved) = (number(&event["id"]), &event["settings"], &event["saved"]);
        let voted_for = saved["vote"].as_u64().filter(|vote| *vote > 0);
        let mut memory = MemoryLog::new();
        memory.append(&read_entries(0, &event["log"])).unwrap();
        memory.set_hard_state(HardState { term: number(&saved["term"]), voted_for }).unwrap();
        let peers = (1..=number(&settings["nodes"])).filter(|peer| *peer != id);
        let config =
            RaftConfig::new(id, peers).with_seed(number(&event["seed"])).with_max_batch(number(&settings["max_batch"]) as usize);
        let node = RaftNode::with_log(config, RecordingLog { memory, writes: RefCell::default() });
        Self { node, tick: number(&settings["election_timeout"]) / ELECTION_TICKS }
    }

    fn handle(&mut self, event: &Value) -> Value {
        let (node, mut actions) = (&mut self.node, vec![]);
        let requested = match text(&event["event"]) {
            "start" => {
                let delay = 1 + Random(number(&event["seed"])).below(self.tick);
                actions.push(json!({"do": "timer", "name": "tick", "after": delay}));
                Ok(vec![])
            }
            "timer" => {
                actions.push(json!({"do": "timer", "name": "tick", "after": self.tick}));
                node.step(Event::Tick)
            }
            "message" => node.step(Event::Message(read_message(text(&event["kind"]), &event["body"]))),
            "propose" => node.step(Event::Propose(text(&event["value"]).into())),
            other => unreachable!("{other}"),
        };
        actions.extend(node.log().writes.take());
        for action in requested.unwrap() {
            if let Action::Send { to, message } = action {
                let (kind, body) = write_message(message);
                actions.push(json!({"do": "send", "to": to, "kind": kind, "body": body}));
            }
        }
        let role = format!("{:?}", node.role()).to_lowercase();
        json!({"role": role, "term": node.term(), "commit": node.commit_index(), "leader": node.leader(), "actions": actions})
    }
}

fn main() {
    serve::<RaftServer>()
}
