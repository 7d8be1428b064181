//! Records the history: the clients' operations and the harness's notes.

use super::{Inner, Recorder};
use model::{Instant, TopicId};
use sim_checkers::history::{Call, Entry, Note, Step};
use std::collections::BTreeMap;
use std::hash::Hash;

/// Counts of completed operations, by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Completions {
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that definitely had no effect.
    pub fail: u64,
    /// Operations with an unknown outcome.
    pub info: u64,
}

impl Recorder {
    /// Records the start of a client operation and returns its ID.
    pub fn invoke(&self, client: &str, call: Call) -> u64 {
        let time = self.world.now();
        let mut inner = self.lock();
        inner.operations += 1;
        let op = inner.operations;
        if let Call::DeleteTopic { topic } = &call {
            inner.deletions.insert(op, topic.clone());
        }
        if let Call::SetConfig { topic, .. } = &call {
            inner.reconfigured.insert(topic.clone());
        }
        inner.entry(Entry { time: time.0, client: client.to_string(), op, step: Step::Invoke { call } });
        op
    }

    /// Records the completion of an operation.
    pub fn finish(&self, client: &str, op: u64, step: Step) {
        let time = self.world.now();
        let mut inner = self.lock();
        match &step {
            Step::Ok { .. } => {
                inner.completions.ok += 1;
                inner.deletions.remove(&op);
            }
            Step::Fail { .. } => {
                inner.completions.fail += 1;
                inner.deletions.remove(&op);
            }
            Step::Info { .. } => inner.completions.info += 1,
            Step::Invoke { .. } | Step::Note { .. } => unreachable!("the step is not a completion"),
        }
        inner.entry(Entry { time: time.0, client: client.to_string(), op, step });
    }

    /// Counts of the operations completed so far.
    pub fn completions(&self) -> Completions {
        self.lock().completions
    }

    /// Whether a requested deletion of the topic may still take effect.
    pub fn may_vanish(&self, topic: &str) -> bool {
        self.lock().deletions.values().any(|name| name == topic)
    }

    /// The topics whose configs a client has changed or tried to change.
    pub fn reconfigured_topics(&self) -> Vec<String> {
        self.lock().reconfigured.iter().cloned().collect()
    }

    /// Keeps the read-backs from expecting the changed configs of a topic that loses them.
    pub(crate) fn forget_configs(&self, topic: &str) {
        self.lock().reconfigured.remove(topic);
    }

    /// Adds a note to the history, for the checkers.
    pub fn note(&self, note: Note) {
        let time = self.world.now();
        self.lock().note(time, note);
    }

    /// Adds a free-form note to the timeline and the trace hash.
    pub fn remark(&self, text: impl Into<String>) {
        self.world.note(text);
    }

    /// Registers the name of a topic ID.
    pub fn learn(&self, id: TopicId, name: &str) {
        let mut inner = self.lock();
        inner.topic_ids.insert(name.to_string(), id);
        inner.checkers.learn(id, name);
        inner.leader_appends.learn(id, name);
        inner.counter.name_topic(id, name);
        if let Some(timeline) = &mut inner.timeline {
            timeline.learn(id, name);
        }
        inner.show_violations();
    }

    /// The latest ID of each topic name.
    pub(crate) fn topic_ids(&self) -> BTreeMap<String, TopicId> {
        self.lock().topic_ids.clone()
    }
}

impl Inner {
    pub(super) fn note(&mut self, time: Instant, note: Note) {
        self.entry(Entry { time: time.0, client: "harness".into(), op: 0, step: Step::Note { note } });
    }

    fn entry(&mut self, entry: Entry) {
        entry.hash(&mut self.hasher);
        if let Some(timeline) = &mut self.timeline {
            timeline.entry(&entry);
        }
        self.checkers.entry(&entry);
        self.show_violations();
    }
}
