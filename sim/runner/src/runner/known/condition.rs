//! The `Condition` lines of a known cause: what a run needs for that cause to occur.

use serde_json::Value;
use sim_harness::counts::{Category, Counts};
use std::str::FromStr;

/// A comparison of one value of a run with a constant.
#[derive(Clone, Debug)]
pub(super) struct Condition {
    subject: Subject,
    comparison: Comparison,
}

#[derive(Clone, Debug)]
enum Subject {
    /// A JSON pointer into the scenario.
    Scenario(String),
    Count(Category, String),
}

#[derive(Clone, Debug)]
enum Comparison {
    AtLeast(i64),
    AtMost(i64),
    Equal(String),
}

impl FromStr for Condition {
    type Err = String;

    /// Parses `/POINTER OPERATOR VALUE` or `CATEGORY/NAME OPERATOR VALUE`.
    fn from_str(text: &str) -> Result<Condition, String> {
        let parse = || {
            let [subject, operator, value] = text.split_whitespace().collect::<Vec<_>>()[..] else {
                return None;
            };
            let subject = match subject.split_once('/')? {
                ("", _) => Subject::Scenario(subject.to_owned()),
                (category, name) => {
                    Subject::Count(serde_json::from_value(category.into()).ok()?, name.into())
                }
            };
            let comparison = match operator {
                ">=" => Comparison::AtLeast(value.parse().ok()?),
                "<=" => Comparison::AtMost(value.parse().ok()?),
                "=" => Comparison::Equal(value.to_owned()),
                _ => return None,
            };
            Some(Condition { subject, comparison })
        };
        parse().ok_or_else(|| {
            format!("expected a condition such as `/knobs/shards = 1` or `faults_fired/kill >= 1`: {text:?}")
        })
    }
}

impl Condition {
    /// A condition on a value that the scenario lacks does not hold.
    pub(super) fn holds(&self, scenario: &Value, counts: &Counts) -> bool {
        let found = match &self.subject {
            Subject::Count(category, name) => counts.sum(*category, name).to_string(),
            Subject::Scenario(pointer) => match scenario.pointer(pointer) {
                // Configs are strings, also if they are numeric.
                Some(Value::String(text)) => text.clone(),
                Some(value) => value.to_string(),
                None => return false,
            },
        };
        match &self.comparison {
            Comparison::AtLeast(limit) => found.parse().is_ok_and(|found: i64| found >= *limit),
            Comparison::AtMost(limit) => found.parse().is_ok_and(|found: i64| found <= *limit),
            Comparison::Equal(value) => found == *value,
        }
    }
}
