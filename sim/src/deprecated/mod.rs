//! The released API of the simulator.
//!
//! A released type can get no field or variant. So these modules have a frozen copy of each type that has
//! changed in the inner crates, and a wrapper of each type or function that mentions one. They re-export the
//! other released items by name. Copy such an item here before its first change.

pub mod checkers;
pub mod disk;
pub mod harness;
pub mod net;
pub mod runtime;
pub mod scenario;
pub mod shrink;
pub mod timeline;
pub mod trace;
pub mod workload;

use serde::Serialize;
use serde::de::DeserializeOwned;

/// Converts between two types with the same JSON; `None` if the target lacks a field or variant of the value.
fn try_convert<T: DeserializeOwned>(value: &impl Serialize) -> Option<T> {
    serde_json::from_str(&to_json(value)).ok()
}

/// Converts a value that has only released fields and variants.
fn convert<T: DeserializeOwned>(value: &impl Serialize) -> T {
    try_convert(value).expect("both types read the released JSON")
}

fn to_json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("a scenario is plain data")
}
