//! Writes the Prometheus text format, version 0.0.4: metric families, each with a type, help text and
//! samples.

use crate::security::Access;
use model::security::{AclOperation, ResourceType};
use model::text::needs_escape;
use runtime::LATENCY_BUCKETS;
use std::borrow::Cow;
use std::fmt::{Display, Write};

/// Maximum bytes that a label value keeps of a name that a client chooses.
const NAME_BYTES_MAX: usize = 512;

/// A name as a label value. A long one is truncated and ends in its FNV-1a hash, so that it stays distinct.
pub(super) fn bounded(name: &str) -> Cow<'_, str> {
    if name.len() <= NAME_BYTES_MAX {
        return name.into();
    }
    let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    let hash = name.bytes().fold(0xcbf2_9ce4_8422_2325, step);
    format!("{}...{hash:016x}", &name[..name.floor_char_boundary(NAME_BYTES_MAX)]).into()
}

/// The type of a metric family.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MetricType {
    /// Totals.
    Counter,
    /// Values that go up and down.
    Gauge,
    /// Counts in cumulative buckets.
    Histogram,
}

/// A page that is being written.
#[derive(Debug, Default)]
pub(super) struct MetricsWriter {
    page: String,
    /// Set if the page has only the topics and groups that this client may describe.
    reader: Option<Access>,
}

/// Whether `reader` may see a label. Every label that names a topic or a group must be listed here.
fn may_see(reader: &Access, (label, name): (&str, &str)) -> bool {
    let resource_type = match label {
        "topic" => ResourceType::Topic,
        "group" | "consumergroup" => ResourceType::Group,
        _ => return true,
    };
    // The ACLs of a truncated name are unknown.
    name.len() <= NAME_BYTES_MAX && reader.allows(AclOperation::Describe, resource_type, name)
}

impl MetricsWriter {
    pub(super) fn for_reader(reader: Option<Access>) -> MetricsWriter {
        MetricsWriter { page: String::new(), reader }
    }

    /// Begins a family: its samples come next.
    pub(super) fn family(&mut self, name: &str, kind: MetricType, help: &str) {
        let kind = match kind {
            MetricType::Counter => "counter",
            MetricType::Gauge => "gauge",
            MetricType::Histogram => "histogram",
        };
        self.line(format_args!("# HELP {name} {help}"));
        self.line(format_args!("# TYPE {name} {kind}"));
    }

    /// One sample of the family.
    pub(super) fn sample(&mut self, name: &str, labels: &[(&str, &str)], value: impl Display) {
        if self.reader.as_ref().is_some_and(|reader| !labels.iter().all(|label| may_see(reader, *label))) {
            return;
        }
        self.page.push_str(name);
        for (n, (label, label_value)) in labels.iter().enumerate() {
            self.page.push(if n == 0 { '{' } else { ',' });
            self.page.push_str(label);
            self.page.push_str("=\"");
            for (at, c) in label_value.char_indices() {
                match c {
                    // A literal `\u{` is escaped too, so that two different values never share a label.
                    '\\' if label_value[at + 1..].starts_with("u{") => self.page.push_str("\\\\u{5c}"),
                    '\\' => self.page.push_str("\\\\"),
                    '"' => self.page.push_str("\\\""),
                    '\n' => self.page.push_str("\\n"),
                    // The format has no escape for these, so the label's value contains the text `\u{1b}`.
                    c if needs_escape(c) => self.page.push_str(&format!("\\{}", c.escape_unicode())),
                    c => self.page.push(c),
                }
            }
            self.page.push('"');
        }
        let end = if labels.is_empty() { "" } else { "}" };
        self.line(format_args!("{end} {value}"));
    }

    /// A family of one sample.
    pub(super) fn single(&mut self, name: &str, kind: MetricType, help: &str, value: impl Display) {
        self.family(name, kind, help);
        self.sample(name, &[], value);
    }

    /// The samples of a histogram, from the count in each of [`LATENCY_BUCKETS`] and the total time.
    pub(super) fn histogram(&mut self, name: &str, labels: &[(&str, &str)], buckets: &[u64], nanos: u64) {
        let mut so_far = 0;
        for (n, count) in buckets.iter().enumerate() {
            so_far += count;
            let end = LATENCY_BUCKETS.get(n).map_or("+Inf".to_owned(), |end| (*end as f64 / 1e9).to_string());
            self.sample(&format!("{name}_bucket"), &[labels, &[("le", &end)]].concat(), so_far);
        }
        self.sample(&format!("{name}_sum"), labels, nanos as f64 / 1e9);
        self.sample(&format!("{name}_count"), labels, so_far);
    }

    /// Returns the finished page.
    pub(super) fn finish(self) -> String {
        self.page
    }

    fn line(&mut self, line: std::fmt::Arguments<'_>) {
        writeln!(self.page, "{line}").expect("writing to a String cannot fail");
    }
}

#[cfg(test)]
#[path = "prometheus_test.rs"]
mod tests;
