//! The timeline: a readable account of a run.

use crate::history::Entry;
use crate::runtime::NodeId;
use crate::trace::Record;
use model::TopicId;
use sim_harness::timeline as inner;

#[doc(hidden)]
#[deprecated = "renamed to `Timeline`"]
pub type Story = Timeline;

/// Formats trace records and history entries as lines of text.
pub struct Timeline(pub(crate) inner::Timeline);

impl Timeline {
    /// Creates a timeline that passes each line to `write`.
    pub fn new(write: impl FnMut(&str) + Send + 'static) -> Timeline {
        Timeline(inner::Timeline::new(write))
    }

    /// Registers a machine's name.
    pub fn name(&mut self, node: NodeId, name: &str) {
        self.0.name(node, name)
    }

    /// Registers a topic's name.
    pub fn learn(&mut self, id: TopicId, name: &str) {
        self.0.learn(id, name)
    }

    /// Writes a trace record.
    pub fn record(&mut self, record: &Record) {
        self.0.record(&record.to_inner())
    }

    /// Writes a history entry.
    pub fn entry(&mut self, entry: &Entry) {
        self.0.entry(entry)
    }

    /// Writes a free-form line.
    pub fn line(&mut self, nanos: u64, who: &str, text: &str) {
        self.0.line(nanos, who, text)
    }
}
