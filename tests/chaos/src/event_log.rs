//! Records this program's part of the history: its actions on nodes and topics. `sim/checkers/src/history.rs`
//! defines the format.

use crate::tools::path_error;
use rustix::time::{ClockId, clock_gettime};
use serde_json::{Value, json};
use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::sync::Mutex;

/// The machine's monotonic clock in nanoseconds, which all processes share.
pub fn now_ns() -> u64 {
    let now = clock_gettime(ClockId::Monotonic);
    now.tv_sec as u64 * 1_000_000_000 + now.tv_nsec as u64
}

/// A history file, written in time order.
pub struct EventLog {
    /// The file and its number of operations.
    file: Mutex<(File, u64)>,
}

impl EventLog {
    /// Creates the file.
    pub fn new(path: &Path) -> Result<EventLog, String> {
        let file = File::create(path).map_err(|why| path_error(path, why))?;
        Ok(EventLog { file: Mutex::new((file, 0)) })
    }

    /// Records an action on a node: `killed`, `stopped` or `starting`.
    pub fn node(&self, what: &str, node: u8) {
        self.line("nemesis", |_| json!({"op": 0, "is": "note", "note": {what: {"broker": node}}}));
    }

    /// Records the start (`read_all`) or end (`read_done`) of a full read of all topics.
    pub fn round(&self, what: &str, round: usize) {
        self.line("nemesis", |_| json!({"op": 0, "is": "note", "note": {what: {"round": round}}}));
    }

    /// Records the start of an operation and returns its number.
    pub fn invoke(&self, call: &Value) -> u64 {
        let mut number = 0;
        self.line("admin", |operations| {
            *operations += 1;
            number = *operations;
            json!({"op": number, "is": "invoke", "call": call})
        });
        number
    }

    /// Records that an operation succeeded.
    pub fn done(&self, number: u64) {
        self.line("admin", |_| json!({"op": number, "is": "ok", "reply": "done"}));
    }

    fn line(&self, client: &str, step: impl FnOnce(&mut u64) -> Value) {
        let mut file = self.file.lock().expect("a panic aborts the process");
        let mut line = step(&mut file.1);
        line["t"] = now_ns().into();
        line["client"] = client.into();
        file.0.write_all(format!("{line}\n").as_bytes()).expect("writing the history");
    }
}
