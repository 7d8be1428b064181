//! Tests of the `[transactions]` table.

use super::*;
use crate::scenario::distribution::Distribution;

fn sample(table: &str, seed: u64) -> Scenario {
    let text = format!("name = \"n\"\nclaim = \"c\"\nbrokers.count = [1, 4]\n{table}");
    Distribution::from_toml(&text).expect("valid").sample(seed)
}

#[test]
fn transactions_leave_the_rest_of_a_seed_unchanged() {
    for seed in 0..20 {
        let (without, with) = (sample("", seed), sample("[transactions]", seed));
        assert!(!without.to_json().contains("transaction"));
        assert_eq!(with.topology, without.topology);
        assert_eq!(with.clients[..without.clients.len()], without.clients);
        assert_eq!(Scenario::from_json(&with.to_json()), Ok(with));
    }
}

#[test]
fn producers_of_a_group_share_an_id_unless_they_join() {
    for seed in 0..20 {
        let scenario = sample("[transactions]\nwriters = 0\npipelines = 1\nzombie_percent = 100", seed);
        let [first, second] = scenario.transactional_producers().collect::<Vec<_>>()[..] else {
            panic!("the pipeline does not have two producers");
        };
        assert_eq!(first.input, second.input);
        assert_ne!(first.number, second.number);
        assert_eq!(first.id != second.id, first.input.as_ref().expect("an input").joins);
    }
}

#[test]
fn library_runs_no_pipeline_that_only_an_expiring_id_fences() {
    let table = "[transactions]\nzombie_percent = 100\nlibrary_percent = 100\nid_expiry_percent = 100";
    for seed in 0..20 {
        for producer in sample(table, seed).transactional_producers() {
            assert_eq!(producer.library, producer.input.as_ref().is_none_or(|input| input.joins));
        }
    }
}

#[test]
fn transactional_clients_need_their_topics() {
    let scenario = Scenario { transactions: None, ..sample("[transactions]", 1) };
    assert!(scenario.validate().expect_err("invalid").contains("need the topics"));
}
