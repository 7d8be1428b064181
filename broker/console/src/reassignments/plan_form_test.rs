//! Tests the form of a reassignment.

use super::*;

/// Plans for one partition on brokers 1 and 2 of three.
fn plan(goal: Goal, brokers: &str, topics: &str, partition: &str) -> Result<Vec<Move>, String> {
    let [brokers, topics, partition] = [brokers, topics, partition].map(str::to_owned);
    let cluster = [1, 2, 3].map(|id| BrokerDescription { id, endpoint: None, rack: None, is_fenced: false });
    let current = Assignment::from([(TopicPartition::new("a.b", 0), vec![1, 2])]);
    PlanForm { goal, brokers, topics, partition, preview: true }.plan(
        &current,
        &cluster,
        &PlanFacts::default(),
    )
}

#[test]
fn previewed_plan_survives_the_form() {
    let moves = plan(Goal::Move, "3, 1", "a.b", "0").unwrap();
    assert_eq!((encode(&moves).as_str(), moves[0].copies()), ("a.b:0:1.2:3.1", 1));
    assert_eq!(decode(&encode(&moves)), Some(moves));
    for text in ["", "t:0:1", "t:0:1:", "t:0:1:2.2", "t:x:1:2"] {
        assert_eq!(decode(text), None, "{text}");
    }
}

#[test]
fn unchanged_partition_is_not_in_the_plan() {
    assert_eq!(plan(Goal::Move, "1,2", "a.b", "0"), Ok(Vec::new()));
    assert_eq!(plan(Goal::Drain, "3", "", ""), Ok(Vec::new()));
}

#[test]
fn invalid_form_has_no_plan() {
    for (result, reason) in [
        (plan(Goal::Move, "1,1", "a.b", "0"), "different broker IDs"),
        (plan(Goal::Move, "9", "a.b", "0"), "Broker 9 does not exist"),
        (plan(Goal::Move, "1", "a.b", "1"), "a.b-1 does not exist"),
        (plan(Goal::Move, "1", "", "0"), "one topic"),
        (plan(Goal::Add, "", "", ""), "broker IDs"),
        (plan(Goal::Drain, "1,2", "", ""), "too few live brokers"),
    ] {
        assert!(result.as_ref().is_err_and(|error| error.contains(reason)), "{result:?}");
    }
}
