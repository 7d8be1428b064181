//! Finds the differences between the responses of the two brokers, and sorts them into listed and unlisted
//! ones.

use crate::apis::{self, Effect};
use crate::case::{Step, find_all};
use crate::known;
use crate::pair::Exchange;
use serde_json::Value;
use std::collections::BTreeSet;

/// One field in which two responses differ.
pub struct Difference<'a> {
    /// The requests of the case, up to and including the one whose responses differ.
    pub steps: &'a [Step],
    /// The responses to the earlier requests.
    pub earlier: &'a [Exchange],
    /// Both responses.
    pub exchange: &'a Exchange,
    /// The field names and `[keys]` that lead to the field.
    pub path: Vec<String>,
    /// Kafka's value; null if Kafka's response does not have the field.
    pub kafka: &'a Value,
    /// Tidemark's value; null if Tidemark's response does not have the field.
    pub tidemark: &'a Value,
}

impl Difference<'_> {
    /// The request whose responses differ.
    pub fn step(&self) -> &Step {
        self.steps.last().expect("a difference has a request")
    }

    /// The name of the field that differs, or of the list if an element is missing.
    pub fn field(&self) -> &str {
        self.path.iter().rfind(|part| !part.starts_with('[')).map_or("", String::as_str)
    }

    /// The config that the difference is about: the one in the path, or the only one in the request.
    pub fn config(&self) -> Option<&str> {
        if let Some(at) = self.path.iter().position(|part| part == "Configs") {
            return self.path.get(at + 1).map(|key| key.trim_matches(['[', ']']));
        }
        match find_all(&self.step().body, "Configs")[..] {
            [Value::Array(configs)] if configs.len() == 1 => configs[0]["Name"].as_str(),
            _ => None,
        }
    }

    /// The kind of the difference: the API, the field, and the values if they are error codes. Shrinking
    /// keeps it.
    pub fn kind(&self) -> String {
        let fields: Vec<&str> =
            self.path.iter().map(String::as_str).filter(|part| !part.starts_with('[')).collect();
        let mut kind = format!("{} {}", self.step().api, fields.join("."));
        if self.field().ends_with("ErrorCode") || self.field() == crate::connection::OUTCOME {
            kind += &format!(": Kafka {}, Tidemark {}", self.kafka, self.tidemark).replace('"', "");
        } else if self.kafka.is_null() != self.tidemark.is_null() {
            kind += if self.kafka.is_null() { ": only Tidemark" } else { ": only Kafka" };
        }
        kind
    }
}

/// The differences in one run of a case.
#[derive(Default)]
pub struct Comparison<'a> {
    /// The number of requests whose responses were compared.
    pub compared: usize,
    /// The ids of the listed differences.
    pub listed: BTreeSet<&'static str>,
    /// All other differences.
    pub unlisted: Vec<Difference<'a>>,
}

/// Compares the responses in order. It stops after a difference that leaves the brokers in different states,
/// because later differences would only be consequences.
pub fn compare<'a>(steps: &'a [Step], exchanges: &'a [Exchange]) -> Comparison<'a> {
    let mut comparison = Comparison::default();
    for (index, exchange) in exchanges.iter().enumerate() {
        comparison.compared += 1;
        comparison.listed.extend(exchange.regrouped.then_some(crate::regroup::ID));
        let mut fields = Vec::new();
        differing(&mut Vec::new(), &exchange.kafka, &exchange.tidemark, &mut fields);
        let mut diverged = false;
        for (path, kafka, tidemark) in fields {
            let difference = Difference {
                steps: &steps[..=index],
                earlier: &exchanges[..index],
                exchange,
                path,
                kafka,
                tidemark,
            };
            match known::find(&difference) {
                Some(known) => {
                    comparison.listed.insert(known.id);
                    diverged |= known.changes_state;
                }
                None => {
                    comparison.unlisted.push(difference);
                    diverged = true;
                }
            }
        }
        if diverged && apis::effect(&steps[index]) != Effect::None {
            break;
        }
    }
    comparison
}

type Field<'a> = (Vec<String>, &'a Value, &'a Value);

fn differing<'a>(path: &mut Vec<String>, kafka: &'a Value, tidemark: &'a Value, found: &mut Vec<Field<'a>>) {
    if kafka == tidemark {
        return;
    }
    // An empty list has no keys, so it is not an object like the other broker's list.
    let keys = |value: &'a Value| match value {
        Value::Object(fields) => Some(fields.keys().map(String::as_str).collect::<BTreeSet<_>>()),
        Value::Array(items) if items.is_empty() => Some(BTreeSet::new()),
        _ => None,
    };
    let children: Vec<(String, &Value, &Value)> = match (keys(kafka), keys(tidemark), kafka, tidemark) {
        (Some(a), Some(b), ..) => {
            // If the outcomes or the error codes differ, the other fields differ as a consequence.
            let cause = [crate::connection::OUTCOME, "ErrorCode"]
                .into_iter()
                .find(|name| kafka[name] != tidemark[name]);
            let names = cause.map_or_else(|| &a | &b, |name| BTreeSet::from([name]));
            names.into_iter().map(|name| (name.to_owned(), &kafka[name], &tidemark[name])).collect()
        }
        (.., Value::Array(a), Value::Array(b)) => {
            (0..a.len().max(b.len())).map(|at| (format!("[{at}]"), &kafka[at], &tidemark[at])).collect()
        }
        _ => return found.push((path.clone(), kafka, tidemark)),
    };
    for (name, kafka, tidemark) in children {
        path.push(name);
        differing(path, kafka, tidemark, found);
        path.pop();
    }
}

#[cfg(test)]
#[path = "compare_test.rs"]
mod tests;
