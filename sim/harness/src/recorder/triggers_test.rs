//! Tests that a fault triggers once, on its event, and only after the faults it depends on.

use super::*;
use sim_scenario::scenario::Action;

fn fault(name: &str, since: Option<&str>, nth: u32) -> Fault {
    let since = since.map(str::to_string);
    let trigger = Trigger::Event {
        since,
        during: None,
        from_ms: 5,
        any_broker: false,
        emitter: None,
        kind: EventKind::Synced,
        nth,
        after_us: 0,
    };
    Fault {
        name: name.into(),
        broker: 1,
        trigger,
        action: Action::Kill { down_ms: 1 },
        disk: Default::default(),
    }
}

fn names(faults: Vec<Fault>) -> Vec<String> {
    faults.into_iter().map(|f| f.name).collect()
}

#[test]
fn fault_triggers_once_on_nth_event_of_its_broker() {
    let (mut triggers, timed) = Triggers::new(&[fault("a", None, 2)]);
    assert!(timed.is_empty());
    assert!(triggers.event(1, EventKind::Synced, 4).is_empty());
    assert!(triggers.event(1, EventKind::Synced, 7).is_empty());
    assert!(triggers.event(2, EventKind::Synced, 7).is_empty());
    assert!(triggers.event(1, EventKind::Appended, 7).is_empty());
    assert_eq!(names(triggers.event(1, EventKind::Synced, 7)), ["a"]);
    assert!(triggers.event(1, EventKind::Synced, 7).is_empty());
}

#[test]
fn since_trigger_counts_events_after_healing() {
    let (mut triggers, _) = Triggers::new(&[fault("a", None, 1), fault("b", Some("a"), 1)]);
    assert_eq!(names(triggers.event(1, EventKind::Synced, 7)), ["a"]);
    assert!(triggers.event(1, EventKind::Synced, 7).is_empty());
    triggers.healed("a");
    assert_eq!(names(triggers.event(1, EventKind::Synced, 7)), ["b"]);
}

#[test]
fn during_trigger_counts_events_after_injection() {
    let mut during = fault("b", None, 1);
    if let Trigger::Event { during, .. } = &mut during.trigger {
        *during = Some("a".into());
    }
    let (mut triggers, _) = Triggers::new(&[fault("a", None, 1), during]);
    assert_eq!(names(triggers.event(1, EventKind::Synced, 7)), ["a"]);
    assert!(
        triggers.event(1, EventKind::Synced, 7).is_empty(),
        "the first fault is due but not yet injected"
    );
    triggers.injected("a", 1);
    assert_eq!(names(triggers.event(1, EventKind::Synced, 7)), ["b"]);
}

#[test]
fn any_broker_trigger_targets_emitting_broker() {
    let mut any = fault("a", None, 3);
    if let Trigger::Event { any_broker, .. } = &mut any.trigger {
        *any_broker = true;
    }
    let (mut triggers, _) = Triggers::new(&[any]);
    assert!(triggers.event(1, EventKind::Synced, 7).is_empty());
    assert!(triggers.event(3, EventKind::Synced, 7).is_empty());
    let due = triggers.event(2, EventKind::Synced, 7);
    assert_eq!(due.iter().map(|fault| fault.broker).collect::<Vec<_>>(), [2]);
    assert!(triggers.event(2, EventKind::Synced, 7).is_empty());
}

#[test]
fn one_event_triggers_all_faults_watching_its_broker() {
    let fault_for = |broker| {
        let mut fault = Fault { broker, ..fault("a", None, 1) };
        if let Trigger::Event { emitter, .. } = &mut fault.trigger {
            *emitter = Some(2);
        }
        fault
    };
    let (mut triggers, _) = Triggers::new(&[fault_for(1), fault_for(2), fault_for(3)]);
    assert!(triggers.event(1, EventKind::Synced, 7).is_empty());
    let due = triggers.event(2, EventKind::Synced, 7);
    assert_eq!(due.iter().map(|fault| fault.broker).collect::<Vec<_>>(), [1, 2, 3]);
}

#[test]
fn dependent_fault_targets_same_broker() {
    let mut any = fault("a", None, 1);
    if let Trigger::Event { any_broker, .. } = &mut any.trigger {
        *any_broker = true;
    }
    let (mut triggers, _) = Triggers::new(&[any, fault("b", Some("a"), 1)]);
    assert_eq!(triggers.event(2, EventKind::Synced, 7)[0].broker, 2);
    triggers.injected("a", 2);
    triggers.healed("a");
    assert!(triggers.event(1, EventKind::Synced, 7).is_empty());
    assert_eq!(triggers.event(2, EventKind::Synced, 7)[0].broker, 2);
}
