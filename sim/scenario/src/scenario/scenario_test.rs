//! Tests the JSON round trip and the validation of scenarios.

use super::distribution::Distribution;
use super::*;

fn any() -> Scenario {
    Distribution::from_toml("name = \"any\"\nclaim = \"\"").unwrap().sample(7)
}

#[test]
fn scenario_round_trips_through_json() {
    let scenario = any();
    assert_eq!(Scenario::from_json(&scenario.to_json()), Ok(scenario));
}

#[test]
fn names_are_unique_and_brokers_exist() {
    let fault = |name: &str, broker| Fault {
        disk: Default::default(),
        name: name.into(),
        broker,
        trigger: Trigger::At(1),
        action: Action::Kill { down_ms: 1 },
    };
    let mut scenario = any();
    scenario.faults = vec![fault("x", 1), fault("x", 1)];
    assert!(scenario.validate().is_err());
    scenario.faults = vec![fault("x", 9)];
    assert!(scenario.validate().is_err());
    scenario.faults = vec![fault("x", 1)];
    assert_eq!(scenario.validate(), Ok(()));
}

#[test]
fn manual_assignment_must_match_topic_and_brokers() {
    let mut scenario = any();
    scenario.topology.brokers = vec![1, 2, 3];
    let two = TopicSpec { replicas: 2, ..TopicSpec::plain("x", 2, true) };
    let mut placed = |placed: &[[i32; 2]]| {
        let placed = placed.iter().map(|brokers| brokers.to_vec()).collect();
        scenario.topology.topics = vec![TopicSpec { placed, ..two.clone() }];
        scenario.validate()
    };
    assert_eq!(placed(&[]), Ok(()));
    assert_eq!(placed(&[[3, 2], [1, 3]]), Ok(()));
    assert!(placed(&[[3, 2]]).is_err(), "two partitions");
    assert!(placed(&[[3, 2], [1, 4]]).is_err(), "no such broker");
}

#[test]
fn disk_losing_fault_needs_fixed_target() {
    let fault = |name: &str, after: Option<&str>, any_broker, action| Fault {
        disk: Default::default(),
        name: name.into(),
        broker: 1,
        trigger: Trigger::Event {
            since: after.map(str::to_string),
            during: None,
            from_ms: 0,
            any_broker,
            emitter: None,
            kind: EventKind::Appended,
            nth: 1,
            after_us: 0,
        },
        action,
    };
    let kill = Action::Kill { down_ms: 1 };
    let empties = [Action::Wipe { down_ms: 1 }, Action::Disk { fault: DiskFault::Lies, for_ms: 1 }];
    for action in empties {
        let chain = |any_broker| {
            vec![
                fault("x", None, any_broker, kill.clone()),
                fault("y", Some("x"), false, kill.clone()),
                fault("z", Some("y"), false, action.clone()),
            ]
        };
        let mut scenario = any();
        scenario.faults = chain(false);
        assert_eq!(scenario.validate(), Ok(()));
        scenario.faults = chain(true);
        let why = scenario.validate().unwrap_err();
        assert!(why.starts_with("z: "), "{why}");
        scenario.faults = vec![fault("z", None, true, action.clone())];
        assert!(scenario.validate().is_err());
        // Validation terminates on a dependency cycle.
        scenario.faults = vec![fault("z", Some("z"), false, action)];
        assert_eq!(scenario.validate(), Ok(()));
    }
}

#[test]
fn scenario_with_packet_loss_is_not_calm() {
    let mut scenario = any();
    scenario.faults.clear();
    scenario.net.link.loss_ppm = 0;
    assert!(scenario.is_calm());
    scenario.net.link.loss_ppm = 1;
    assert!(!scenario.is_calm());
}

#[test]
fn client_kinds_are_read_by_their_plain_names_and_written_with_their_released_ones() {
    for (plain, released) in [
        (r#""config_admin""#, r#""tuner""#),
        (r#""topic_recreator""#, r#""renewer""#),
        (r#""zombie_committer""#, r#""straggler""#),
        (r#"{"offset_monitor":{"groups":1}}"#, r#"{"overseer":{"groups":1}}"#),
    ] {
        let kind: ClientKind = serde_json::from_str(plain).unwrap();
        assert_eq!(serde_json::to_string(&kind).unwrap(), released);
    }
}
