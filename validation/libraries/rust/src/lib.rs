//! What the adapters in Rust share. docs/reference/adapters.md describes the events and answers.

use serde_json::Value;
use std::collections::HashMap;
use std::io::{Write, stdin, stdout};

/// One process of a node.
pub trait Server {
    /// Return the answer to `hello`.
    fn hello() -> Value;
    /// Create the node from the event `start`, which is then passed to `handle` too.
    fn start(event: &Value) -> Self;
    /// Return the answer to an event.
    fn handle(&mut self, event: &Value) -> Value;
}

/// Answer the events on the standard input until it ends.
pub fn serve<S: Server>() {
    let mut servers = HashMap::new();
    for line in stdin().lines() {
        let event: Value = serde_json::from_str(&line.unwrap()).unwrap();
        if event["event"] == "start" {
            for process in list(&event["forget"]) {
                servers.remove(&number(process));
            }
            servers.insert(number(&event["process"]), S::start(&event));
        }
        let answer = if event["event"] == "hello" {
            S::hello()
        } else {
            servers.get_mut(&number(&event["process"])).unwrap().handle(&event)
        };
        stdout().write_all(format!("{answer}\n").as_bytes()).unwrap();
    }
}

pub fn number(value: &Value) -> u64 {
    value.as_u64().unwrap()
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

pub fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap()
}

/// A linear congruential generator with Knuth's multiplier. Unlike those of `rand`, it never changes.
pub struct Random(pub u64);

impl Random {
    /// Return a number from 0 to `limit - 1`.
    pub fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6364136223846793005).wrapping_add(1);
        ((self.0 as u128 * limit as u128) >> 64) as u64
    }
}
