//! The names of counts. Faults, events and clients have the names that a scenario's JSON gives them.

use serde::Serialize;
use serde_json::Value;
use sim_checkers::checkers::{Checkers, Expected, RuleCount, Usage};
use sim_runtime::bucket::BucketBehaviour;
use sim_runtime::disk::DiskOp;
use sim_scenario::scenario::transactions::TransactionalClient;
use sim_scenario::scenario::{
    Action, Audit, ClientKind, ClockFault, DiskFault, EventKind, Fault, LinkFault, Trigger, administrators,
};
use std::collections::BTreeSet;
use strum::VariantNames;

/// The error of a response in which every error code is 0.
pub const SUCCESS: &str = "None";
/// The trigger of a fault that waits for no event.
pub const TIMED: &str = "time";

/// The APIs that brokers or controllers serve.
pub fn apis() -> BTreeSet<String> {
    let served = protocol::supported().iter().chain(protocol::supported_by_controllers());
    served.map(|api| format!("{:?}", api.key)).collect()
}

/// The kinds of events that can trigger a fault.
pub fn event_kinds() -> Vec<String> {
    EventKind::ALL.iter().map(variant).collect()
}

/// The behaviours that a fault can give the bucket.
pub fn bucket_behaviours() -> Vec<String> {
    <BucketBehaviour as strum::VariantArray>::VARIANTS.iter().map(variant).collect()
}

/// The kinds of clients that a hunt must draw.
pub fn client_kinds() -> Vec<String> {
    let kinds = [
        ("", ClientKind::VARIANTS),
        ("auditor.", Audit::VARIANTS),
        ("transactional.", TransactionalClient::VARIANTS),
        ("", &[administrators::MACHINE]),
    ];
    // The administrators are counted together, no distribution draws a setter, and `cleanup` sends nothing.
    prefixed(&kinds, &["auditor", "transactional", "administrator", "setter", "auditor.cleanup"])
}

/// The kinds of faults. `link` stands for the links to all machines or only to the other nodes.
pub fn fault_kinds() -> Vec<String> {
    let kinds = [
        ("", Action::VARIANTS),
        ("clock.", ClockFault::VARIANTS),
        ("disk.", DiskFault::VARIANTS),
        ("fail.", DiskOp::VARIANTS),
        ("link.", LinkFault::VARIANTS),
    ];
    prefixed(&kinds, &["clock", "disk", "disk.corrupt_journal", "fail", "link", "peers"])
}

fn prefixed(lists: &[(&str, &[&str])], except: &[&str]) -> Vec<String> {
    let all = lists.iter().flat_map(|(prefix, names)| names.iter().map(move |it| format!("{prefix}{it}")));
    all.filter(|name| !except.contains(&name.as_str())).collect()
}

/// The rules of all checkers.
pub fn rules() -> Vec<String> {
    all_rules().iter().map(rule).collect()
}

/// Whether this is the name of a checker, or the ID of its invariant.
pub fn is_checker(name: &str) -> bool {
    all_rules().iter().any(|it| it.checker == name || it.invariant == name)
}

fn all_rules() -> Vec<RuleCount> {
    let expected = Expected { budget: Usage::default(), voters: 1, calm: true, sound: true };
    Checkers::of_simulation(&expected).rule_counts()
}

pub(super) fn rule(count: &RuleCount) -> String {
    format!("{}/{}", count.checker, count.rule.name())
}

pub(super) fn fault(fault: &Fault) -> String {
    let action = match &fault.action {
        Action::Clock { fault, .. } => format!("clock.{}", variant(fault)),
        // Released results have one name for both kinds of corruption.
        Action::Disk { fault: DiskFault::CorruptJournal, .. } => "disk.rots".into(),
        Action::Disk { fault, .. } => format!("disk.{}", variant(fault)),
        Action::Fail { next, .. } => format!("fail.{}", variant(&next.op)),
        Action::Link { fault, .. } => format!("link.{}", variant(fault)),
        Action::Peers { fault, .. } => format!("peers.{}", variant(fault)),
        action => variant(action),
    };
    match &fault.trigger {
        Trigger::At(_) => format!("{action}/{TIMED}"),
        Trigger::Event { kind, since: None, during: None, .. } => format!("{action}/{}", variant(kind)),
        Trigger::Event { kind, .. } => format!("{action}/chained.{}", variant(kind)),
    }
}

pub(super) fn client(kind: &ClientKind) -> String {
    match kind {
        ClientKind::Auditor { audit, .. } => format!("auditor.{}", variant(audit)),
        ClientKind::Transactional(client) => format!("transactional.{}", variant(client)),
        kind => variant(kind),
    }
}

/// The name of an enum's variant in JSON.
pub(crate) fn variant(value: &impl Serialize) -> String {
    match serde_json::to_value(value).expect("a scenario is plain data") {
        Value::String(name) => name,
        Value::Object(tagged) => tagged.into_iter().map(|(name, _)| name).collect(),
        other => unreachable!("{other} is not a variant of an enum"),
    }
}
