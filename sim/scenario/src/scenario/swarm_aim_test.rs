//! Tests of fitting triggers to a scenario.

use super::*;
use crate::scenario::distribution::Distribution;

const RESET_AT_RECOVERY: &str =
    "{ action.reset = {}, count = 1, events = ['recovered'], event_percent = 100 }";

/// The last trigger of each of 50 seeds of a cluster with these faults.
fn triggers(faults: &[&str]) -> Vec<Trigger> {
    let text = format!(
        "name = 'a'\nclaim = ''\nduration_s = 20\nbrokers.count = 3\nfaults = [{}]",
        faults.join(",")
    );
    let distribution = Distribution::from_toml(&text).unwrap();
    (0..50).map(|seed| aim(distribution.sample(seed)).faults.pop().unwrap().trigger).collect()
}

#[test]
fn fault_waits_for_a_recovery_only_if_a_broker_restarts() {
    for trigger in triggers(&[RESET_AT_RECOVERY]) {
        assert!(
            matches!(trigger, Trigger::Event { kind, .. } if kind != EventKind::Recovered),
            "{trigger:?}"
        );
    }
    for trigger in triggers(&[RESET_AT_RECOVERY, "{ action.kill.down_ms = 9, count = 1, from_ms = 700 }"]) {
        let Trigger::Event { kind, from_ms, any_broker, .. } = trigger else { panic!("{trigger:?}") };
        assert_eq!((kind, from_ms, any_broker), (EventKind::Recovered, 700, true));
    }
}

#[test]
fn chained_fault_does_not_wait_for_a_restart_after_the_fault_phase() {
    let kill =
        format!("{{ action.kill.down_ms = 30000, count = 1, from_ms = 0, then = [{RESET_AT_RECOVERY}] }}");
    for trigger in triggers(&[&kill]) {
        assert!(
            matches!(trigger, Trigger::Event { since: None, during: Some(_), any_broker: true, .. }),
            "{trigger:?}"
        );
    }
}

#[test]
fn outages_are_limited_to_the_fault_phase() {
    let action = Action::Kill { down_ms: 4_000 };
    let kill = |n| Fault {
        name: format!("f0.{n}"),
        broker: 1,
        trigger: Trigger::At(0),
        action: action.clone(),
        disk: Default::default(),
    };
    let mut faults: Vec<Fault> = (0..12).map(kill).collect();
    limit_outages(&mut faults, 20_000, &mut Stream::new(0, "test"));
    assert_eq!(faults.len(), 5);
}
