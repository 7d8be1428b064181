//! Runs every machine with fixed seeds.

use super::*;

fn assert_passes(core: &Core, run: CoreRun) {
    assert!(run.failure.is_none(), "{}: {}", core.name, run.failure.unwrap_or_default());
}

#[test]
fn every_kind_of_operation_takes_effect_and_no_check_fails() {
    for core in CORES {
        let mut took_effect = Vec::new();
        for seed in 0..4 {
            let plan = Plan::new(seed, core.operations, AUDIT_INTERVAL);
            assert_passes(core, (core.run)(Plan { took_effect: Some(&mut took_effect), ..plan }));
        }
        assert!(took_effect.iter().all(|it| *it), "{}: a kind has no effect: {took_effect:?}", core.name);
    }
}

#[test]
fn the_audit_passes_after_every_operation() {
    for core in CORES {
        let operations = match core.name {
            "raft" | "replica" => 250_000,
            "group_requests" => 30_000,
            "log" | "log_cleaner" | "log_journal" => 12_000,
            "classic_groups" | "controller" | "transactions" | "share_partition" => 20_000,
            "offsets" | "share_state" | "producers" => 8_000,
            _ => 4_000,
        };
        assert_passes(core, (core.run)(Plan::new(4, operations, 1)));
    }
}

#[test]
fn log_model_allows_a_gap_before_the_first_segment() {
    for seed in [67_001_035, 67_001_167] {
        assert_passes(find("log"), run("log", seed));
    }
}

#[test]
fn the_seed_determines_the_operations() {
    for core in CORES {
        let [first, again, other] = [3, 3, 4].map(|seed| {
            let mut text = String::new();
            (core.run)(Plan { trace: Some(&mut |line| text += line), ..Plan::new(seed, 1, AUDIT_INTERVAL) });
            text
        });
        assert!(first == again && first != other, "{}", core.name);
    }
}
