//! Tests what the `[security]` table adds to a scenario.

use super::*;
use crate::scenario::distribution::Distribution;

fn sample(tables: &str, seed: u64) -> Result<Scenario, String> {
    Distribution::from_toml(&format!("name = 'any'\nclaim = ''\n{tables}"))?.try_sample(seed)
}

#[test]
fn security_table_changes_only_the_security_configs() {
    for seed in 0..20 {
        let mut secured = sample("[security]\nshort_sessions_percent = 100", seed).unwrap();
        assert!(secured.security_configs().contains_key("authorizer.class.name"));
        for key in [MECHANISM, SESSION_MS] {
            assert!(secured.brokers.configs.remove(key).is_some(), "{key}");
        }
        assert_eq!(secured.security_configs(), Configs::new());
        assert_eq!(secured, sample("", seed).unwrap());
    }
}

#[test]
fn workload_is_a_super_user_only_beside_security_clients() {
    let is_super = |tables| sample(tables, 1).unwrap().security_configs()["super.users"].contains(WORKLOAD);
    assert!(!is_super("[security]"));
    assert!(is_super("[security]\n[audits]\nsecurity_admins = 1"));
}

#[test]
fn security_clients_need_a_secured_cluster_with_a_known_mechanism() {
    assert!(sample("[audits]\nrestricted_users = 1", 1).unwrap_err().contains("[security]"));
    let error = sample(&format!("brokers.configs.'{MECHANISM}' = 'GSSAPI'"), 1).unwrap_err();
    assert!(error.contains("must be one of PLAIN"), "{error}");
}
