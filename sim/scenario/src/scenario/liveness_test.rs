//! Tests that a liveness phase always leaves a healthy, connected majority of the voters.

use super::*;
use crate::scenario::distribution::Distribution;

fn scenario(brokers: &str, more: &str, seed: u64) -> Scenario {
    let text = format!("name = \"any\"\nclaim = \"\"\nbrokers = {{ {brokers} }}\n[liveness]\n{more}");
    Distribution::from_toml(&text).unwrap().sample(seed)
}

#[test]
fn majority_stays_healthy_whichever_voter_is_the_controller() {
    for brokers in ["count = 3", "count = 4", "count = 5", "count = 6, voters = 3"] {
        for seed in 0..50 {
            let scenario = scenario(brokers, "", seed);
            assert_eq!(Scenario::from_json(&scenario.to_json()).as_ref(), Ok(&scenario));
            let phase = scenario.liveness.expect("a voter can fail");
            for controller in scenario.topology.voters() {
                let placed = phase.placed(Some(*controller));
                assert_eq!(placed.validate(&scenario.topology), Ok(()));
                assert!(phase.controller.is_none() || placed.faulty.contains(controller));
            }
        }
    }
}

#[test]
fn no_phase_is_sampled_where_progress_is_not_guaranteed() {
    assert_eq!(scenario("count = 2", "", 1).liveness, None);
    assert_eq!(scenario("count = 3", "[[faults]]\naction = { lie = { for_ms = 1 } }", 1).liveness, None);
}

#[test]
fn phase_that_harms_the_majority_is_rejected() {
    let topology = scenario("count = 4, voters = 3", "", 1).topology;
    let valid = LivenessPhase { after_ms: 0, faulty: vec![1, 4], controller: Some(1), outage: Outage::Cut };
    assert_eq!(valid.validate(&topology), Ok(()));
    let link = BlockedLink { from: Endpoint::Broker(2), to: Endpoint::Broker(3), traffic: Traffic::All };
    let invalid = [
        LivenessPhase { faulty: vec![1, 2], ..valid.clone() },
        LivenessPhase { faulty: vec![9], ..valid.clone() },
        LivenessPhase { controller: Some(4), ..valid.clone() },
        LivenessPhase { outage: Outage::Links(vec![link]), ..valid.clone() },
    ];
    for phase in invalid {
        assert!(phase.validate(&topology).is_err(), "{phase:?}");
    }
}

#[test]
fn one_broker_reaches_all_dedicated_controllers() {
    let links = |pairs: &[(i32, i32)]| {
        let link = |&(from, to)| BlockedLink {
            from: Endpoint::Broker(from),
            to: Endpoint::Broker(to),
            traffic: Traffic::All,
        };
        Outage::Links(pairs.iter().map(link).collect())
    };
    let all = [(5, 3), (3, 5), (5, 4), (6, 3)];
    let mut phase = LivenessPhase { after_ms: 0, faulty: vec![3, 4], controller: None, outage: links(&all) };
    phase.connect_a_broker(&[1, 2, 3, 4, 5, 6], &[1, 2, 3]);
    assert_eq!(phase.outage, links(&all));
    phase.connect_a_broker(&[4, 5, 6], &[1, 2, 3]);
    assert_eq!(phase.outage, links(&all[2..]));
}
