//! Tests the assignment of roles, and the order of the faults.

use super::*;

#[test]
fn active_controller_is_neither_leader_nor_coordinator() {
    for (controller, replicas) in [(1, [2, 3, 1]), (2, [1, 3, 2]), (3, [1, 2, 3])] {
        let roles = Roles::new(vec![1, 2, 3], controller);
        assert_eq!(roles.replicas, replicas);
        assert_eq!([roles.leader(), roles.coordinator()], replicas[..2]);
    }
    assert_eq!(Roles::new(vec![2, 3, 4], 1).replicas, [2, 3, 4]);
}

#[test]
fn whole_run_starts_each_layout_once() {
    let mut layouts = Vec::from_iter(Fault::value_variants().iter().map(|fault| fault.layout()));
    layouts.dedup();
    assert_eq!(layouts, [Layout::Combined, Layout::SeparateController]);
}
