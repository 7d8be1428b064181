//! Reduces a case to the last request and the setup that it needs.
//!
//! proptest's own shrinking simplifies one value at a time and needs thousands of runs, and each run here
//! takes two brokers. This shrinker removes whole requests first, then list elements and fields. A removed
//! field gets its ordinary value, so what remains in a request is what causes the difference.

use crate::case::Step;
use serde_json::Value;
use std::time::{Duration, Instant};

/// The time limit for shrinking one case. When it expires, the smallest case so far is the result.
const TIME_MAX: Duration = Duration::from_secs(20);

/// Fields that are never removed. Without the first two, a request could disable a broker or throttle the
/// test. The others keep the result readable.
const KEPT: &[&str] = &[
    "ValidateOnly",
    "EntityName",
    "Name",
    "Topic",
    "GroupId",
    "ResourceType",
    "ResourceName",
    "Feature",
    "Value",
];

/// Returns a smaller case for which `differs` still holds. The last request is never removed.
pub fn shrink(
    mut steps: Vec<Step>,
    mut differs: impl FnMut(&[Step]) -> Result<bool, String>,
) -> Result<Vec<Step>, String> {
    let began = Instant::now();
    let mut attempt = |steps: &mut Vec<Step>, candidate: Vec<Step>| -> Result<bool, String> {
        let smaller = began.elapsed() < TIME_MAX && differs(&candidate)?;
        if smaller {
            *steps = candidate;
        }
        Ok(smaller)
    };
    // The first request usually creates the topic, so it is tried on its own, last.
    let mut size = steps.len().saturating_sub(2).max(1);
    loop {
        let mut end = steps.len() - 1;
        while end > usize::from(size > 1) {
            let start = end.saturating_sub(size).max(usize::from(size > 1));
            let candidate = [&steps[..start], &steps[end..]].concat();
            attempt(&mut steps, candidate)?;
            end = start;
        }
        if size == 1 {
            break;
        }
        size = size.min(steps.len()).div_ceil(2);
    }
    for index in (0..steps.len()).rev() {
        if steps[index].version.is_some() {
            let mut candidate = steps.clone();
            candidate[index].version = None;
            attempt(&mut steps, candidate)?;
        }
        let mut next = 0;
        while let Some(body) = without(&steps[index].body, &mut next.clone()) {
            let mut candidate = steps.clone();
            candidate[index].body = body;
            if !attempt(&mut steps, candidate)? {
                next += 1;
            }
        }
    }
    Ok(steps)
}

/// `value` without one of its removable parts, after `skip` others in depth-first order.
fn without(value: &Value, skip: &mut usize) -> Option<Value> {
    let is_next = |removable: bool, skip: &mut usize| {
        let next = removable && *skip == 0;
        *skip -= usize::from(removable && !next);
        next
    };
    match value {
        Value::Array(items) => items.iter().enumerate().find_map(|(at, item)| {
            let replacement = if is_next(items.len() > 1, skip) { None } else { Some(without(item, skip)?) };
            Some(
                items[..at]
                    .iter()
                    .cloned()
                    .chain(replacement)
                    .chain(items[at + 1..].iter().cloned())
                    .collect(),
            )
        }),
        Value::Object(fields) => fields.iter().find_map(|(name, field)| {
            let removable = !KEPT.contains(&name.as_str());
            let replacement = if is_next(removable, skip) { None } else { Some(without(field, skip)?) };
            let mut fields = fields.clone();
            match replacement {
                Some(replacement) => fields.insert(name.clone(), replacement),
                None => fields.remove(name),
            };
            Some(Value::Object(fields))
        }),
        _ => None,
    }
}

#[cfg(test)]
#[path = "shrink_test.rs"]
mod tests;
