//! Chooses triggers for the swarm's faults, and chains faults to each other.
//!
//! Most bugs need a fault within milliseconds of a particular step, often followed by a second fault. A
//! random time rarely hits such a step, so most faults wait for a broker event instead. Once the scenario is
//! sampled, `swarm_aim` replaces the events that it will not have.

use super::distribution::PERCENT;
use sim_runtime::random::Stream;
use toml::{Table, Value};

/// Events that can trigger a fault, each with the highest count to wait for. Rare events have low counts.
const EVENTS: &[(&str, i64)] = &[
    ("started", 2),
    ("recovered", 6),
    ("appended", 200),
    ("synced", 200),
    ("high_watermark", 200),
    ("rolled", 20),
    ("acknowledged", 100),
    ("served", 100),
    ("became_leader", 6),
    ("became_leader", 2),
    ("became_follower", 2),
    ("voted", 2),
    ("isr_written", 8),
    ("truncated", 2),
    ("snapshot_taken", 4),
    ("snapshot_installed", 1),
    ("trimmed", 10),
    ("cleaned", 6),
    ("left", 2),
];

/// The number of leading [`EVENTS`] that can follow soon after a fault.
const COMMON_EVENTS: usize = 10;

/// Maximum number of faults chained behind one fault.
const CHAIN_MAX: u32 = 3;

/// Varies each fault that has only `action` and `count`. Other faults stay as their feature defines them.
pub(super) fn vary(faults: &mut [Value], stream: &mut Stream) {
    let is_free = |fault: &&mut Table| fault.keys().all(|key| key == "action" || key == "count");
    let free: Vec<&mut Table> = faults.iter_mut().filter_map(Value::as_table_mut).filter(is_free).collect();
    let actions: Vec<Value> = free.iter().filter_map(|fault| fault.get("action").cloned()).collect();
    for fault in free {
        if stream.chance(65 * PERCENT) {
            set_trigger(fault, EVENTS, stream);
            fault.insert("event_percent".into(), 75.into());
            // The emitting broker has the role that the event shows, such as leader or active controller.
            fault.insert("any_broker".into(), stream.chance(60 * PERCENT).into());
        } else if stream.chance(25 * PERCENT) {
            fault.insert("always_the_same".into(), true.into());
        }
        chain(fault, &actions, CHAIN_MAX, stream);
    }
}

fn set_trigger(fault: &mut Table, events: &[(&str, i64)], stream: &mut Stream) {
    let (event, nth_max) = events[stream.index(events.len())];
    fault.insert("events".into(), vec![event].into());
    fault.insert("nth".into(), vec![1, nth_max].into());
    fault.insert("after_us".into(), vec![0, [0, 2_000, 50_000][stream.index(3)]].into());
}

/// May add a fault that follows `fault` or occurs during it, and up to `left` in a row.
fn chain(fault: &mut Table, actions: &[Value], left: u32, stream: &mut Stream) {
    if left == 0 || !stream.chance(35 * PERCENT) {
        return;
    }
    let mut next = Table::new();
    next.insert("action".into(), actions[stream.index(actions.len())].clone());
    set_trigger(&mut next, &EVENTS[..COMMON_EVENTS], stream);
    if stream.chance(60 * PERCENT) {
        next.insert("nth".into(), vec![1, 3].into());
    }
    let key = if stream.chance(50 * PERCENT) { "then" } else { "meanwhile" };
    next.insert("any_broker".into(), stream.chance(if key == "then" { 25 } else { 75 } * PERCENT).into());
    chain(&mut next, actions, left - 1, stream);
    fault.insert(key.into(), vec![next].into());
}
