//! Tests that the logger names of earlier releases still set the level of the same code.

use super::*;
use crate::logging::{changed, level, levels};
use runtime::LogLevel;
use std::path::Path;

#[test]
fn every_old_name_leads_to_a_module_that_logs() {
    for (_, current) in MOVED {
        let path =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("../server/src").join(current.replace("::", "/"));
        let source = std::fs::read_to_string(path.with_extension("rs"))
            .or_else(|_| std::fs::read_to_string(path.join("mod.rs")));
        assert!(source.expect(current).contains("tracing::"), "{current}");
    }
}

#[test]
fn old_name_in_the_environment_sets_the_moved_modules_and_the_longest_name_wins() {
    let levels = levels("tidemark_server::metadata::probes=error,tidemark_server::metadata=debug");
    let level_of = |module: &str| level(&levels, &format!("{SERVER}{module}"));
    assert_eq!(level_of("kraft::driver"), LogLevel::Debug);
    assert_eq!(level_of("cluster::broker_lifecycle"), LogLevel::Debug);
    assert_eq!(level_of("kraft::failure_detector"), LogLevel::Error);
    assert_eq!(level_of("cluster::producer_id_manager"), LogLevel::Info);
}

#[test]
fn old_names_of_the_local_supervisor_set_its_level() {
    let module = SUPERVISOR.strip_prefix(env!("CARGO_CRATE_NAME")).expect("a module of this crate");
    let path = format!("{}/src{}.rs", env!("CARGO_MANIFEST_DIR"), module.replace("::", "/"));
    assert!(std::fs::read_to_string(path).expect(module).contains("tracing::"));
    for old in OLD_SUPERVISORS {
        assert_eq!(level(&levels(&format!("{old}=error")), SUPERVISOR), LogLevel::Error, "{old}");
    }
}

#[test]
fn old_name_can_be_set_described_and_deleted_at_run_time() {
    let (old, current) = ("tidemark_server::doors", "tidemark_server::network::acceptor");
    let set = changed(&levels(""), &[(old, Some(LogLevel::Trace))]);
    assert_eq!([old, current].map(|name| level(&set, name)), [LogLevel::Trace; 2]);
    let deleted = changed(&set, &[(old, None)]);
    assert_eq!([old, current].map(|name| level(&deleted, name)), [LogLevel::Info; 2]);
}

#[test]
fn current_name_overrides_the_level_that_an_old_name_set_earlier() {
    let old = changed(&levels(""), &[("tidemark_server::groups", Some(LogLevel::Trace))]);
    let current = changed(&old, &[("tidemark_server::coordinator_runtime", Some(LogLevel::Error))]);
    let module = "tidemark_server::coordinator_runtime::event_loop";
    assert_eq!([&old, &current].map(|levels| level(levels, module)), [LogLevel::Trace, LogLevel::Error]);
}
