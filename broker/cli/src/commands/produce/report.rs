//! Counts and reports the delivery results of `tidemark produce`.

use super::Produce;
use super::ack_gaps::{Gap, Gaps};
use crate::commands::consume::output::Output;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use client::producer::{self, Delivered, Undelivered};
use model::time::{Duration, Instant};
use serde_json::Value;
use std::io::Write;

/// Maximum number of failed records that are reported individually.
const REPORTED_ERRORS_MAX: u64 = 10;
/// Minimum length of an acknowledgement gap that `--report-gaps` prints when it ends.
const GAP_MIN: Duration = Duration::from_millis(200);

/// A line number and the delivery result of its record.
pub type DeliveryResult = (u64, Result<Delivered, Undelivered>);

/// Delivery counts, and the messages about them.
pub struct Report {
    /// Whether to print the number of records after a success too.
    prints_count: bool,
    report_gaps: bool,
    /// The topic as JSON, if each result is printed.
    json_topic: Option<Value>,
    gaps: Gaps,
    sent: u64,
    delivered: u64,
    /// Records that were definitely not written.
    undelivered: u64,
    /// Records that may or may not have been written.
    unknown: u64,
}

impl Report {
    pub fn new(options: &Produce) -> Report {
        let (report_gaps, gaps) = (options.report_gaps, Gaps::default());
        let prints_count = options.file.format.is_some() && !report_gaps;
        let json_topic = (options.output == Some(Output::Json)).then(|| options.topic.as_str().into());
        Report {
            prints_count,
            report_gaps,
            json_topic,
            gaps,
            sent: 0,
            delivered: 0,
            undelivered: 0,
            unknown: 0,
        }
    }

    /// Counts a record. Only `--report-gaps` reads the clock for it.
    pub fn sent(&mut self, now: impl FnOnce() -> Instant) {
        self.sent += 1;
        if self.report_gaps {
            self.gaps.on_send(now());
        }
    }

    pub fn on_results(&mut self, results: Vec<DeliveryResult>, now: Instant) {
        results.into_iter().for_each(|result| self.on_result(result, now));
    }

    fn on_result(&mut self, (line, result): DeliveryResult, now: Instant) {
        let gap = if self.report_gaps { self.gaps.on_result(result.is_ok(), now) } else { None };
        match result {
            Ok(Delivered { partition, offset }) => {
                self.delivered += 1;
                self.print_json(line, || {
                    format!(r#""partition":{partition},"offset":{}"#, Value::from(offset))
                });
            }
            Err(why) => self.failed(line, &why),
        }
        if let Some(gap) = gap.filter(|gap| gap.length >= GAP_MIN) {
            eprintln_escaped!("nothing was acknowledged for {}", format_gap(gap));
        }
    }

    /// Counts a line that was not sent because of its length.
    pub fn too_long(&mut self, line: u64, why: &str) {
        self.sent += 1;
        self.print_error(line, &why, true);
        self.undelivered += 1;
    }

    fn failed(&mut self, line: u64, why: &Undelivered) {
        self.print_error(line, why, why.definite);
        let is_unsupported = matches!(why.cause, producer::Cause::NoProducerId(_)) && !why.cause.is_denied();
        if is_unsupported && self.undelivered + self.unknown == 0 {
            eprintln_escaped!("(this cluster does not support idempotent producers: use --no-idempotence)");
        }
        match why.definite {
            true => self.undelivered += 1,
            false => self.unknown += 1,
        }
    }

    /// Prints a line of `--output json`. A closed pipe does not stop the delivery of records.
    fn print_json(&self, line: u64, members: impl FnOnce() -> String) {
        if let Some(topic) = &self.json_topic {
            let _ = writeln!(std::io::stdout(), r#"{{"line":{line},"topic":{topic},{}}}"#, members());
        }
    }

    fn print_error(&self, line: u64, why: &dyn std::fmt::Display, is_definite: bool) {
        let error = || Value::from(model::text::escape(&why.to_string()));
        self.print_json(line, || format!(r#""error":{},"may_be_written":{}"#, error(), !is_definite));
        let reported = self.undelivered + self.unknown;
        if reported < REPORTED_ERRORS_MAX {
            eprintln_escaped!("line {line} was not delivered: {why}");
        } else if reported == REPORTED_ERRORS_MAX {
            eprintln_escaped!("further delivery errors are not shown");
        }
    }

    /// The final message after a second signal.
    pub fn interrupted_message(&self, input_error: Option<String>) -> String {
        let Report { sent, delivered, undelivered, .. } = self;
        let unknown = sent - delivered - undelivered;
        let input_error = input_error.map_or(String::new(), |input_error| input_error + "; ");
        format!(
            "{input_error}interrupted by a second signal: of {sent} records, {delivered} were \
             delivered, {undelivered} were not, and {unknown} may or may not have been"
        )
    }

    pub fn end(self, input_error: Option<String>) -> Result<(), Exit> {
        let Report { prints_count, report_gaps, gaps, delivered, undelivered, unknown, .. } = self;
        if report_gaps {
            eprintln_escaped!("{delivered} records delivered");
            if let Some(gap) = gaps.longest() {
                eprintln_escaped!("the longest time without an acknowledgement: {}", format_gap(gap));
            }
        }
        if undelivered + unknown == 0 && input_error.is_none() {
            if prints_count {
                eprintln_escaped!("{delivered} records were delivered");
            }
            return Ok(());
        }
        let input_error = input_error.map_or(String::new(), |input_error| input_error + "; ");
        let undelivered = match undelivered + unknown {
            0 => String::new(),
            _ => format!(", {undelivered} were not"),
        };
        let unknown = match unknown {
            0 => String::new(),
            unknown => format!(", and {unknown} may or may not have been"),
        };
        Err(Exit::Client(format!("{input_error}{delivered} records were delivered{undelivered}{unknown}")))
    }
}

fn format_gap(gap: Gap) -> String {
    let (length, at) = (gap.length.as_millis(), gap.at.as_secs_f64());
    format!("{length} ms, {at:.1} s after the first record")
}
