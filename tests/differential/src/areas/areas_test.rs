//! Tests that the generators cover every API that Tidemark offers, and that a seed determines its case.

use super::*;
use crate::apis::{self, APIS};
use std::collections::BTreeSet;

fn catalog() -> Catalog {
    let versions = |api: &str| apis::request(api).versions.min..=apis::request(api).versions.max;
    let config = |name: &str| vec![Config { name: name.to_owned(), config_type: 5, read_only: false }];
    Catalog {
        secured: false,
        versions: APIS.iter().map(|(api, _)| (*api, versions(api))).collect(),
        topic_configs: config("retention.ms"),
        group_configs: config("share.session.timeout.ms"),
        broker_configs: config("log.retention.ms"),
    }
}

#[test]
fn every_api_that_tidemark_offers_to_clients_is_generated() {
    let mut generated = BTreeSet::new();
    for (_, strategy) in generators(&catalog(), &names().into_iter().map(String::from).collect::<Vec<_>>()) {
        generated.extend((0..60).flat_map(|seed| generate(&strategy, seed)).map(|step| step.api));
    }
    let offered: BTreeSet<String> =
        protocol::supported().iter().map(|api| format!("{:?}", api.key)).collect();
    assert_eq!(generated, offered, "docs/internals/test-suites.md describes how to add an API");
}

#[test]
fn case_is_determined_by_seed_and_round_trips_through_its_file() {
    let secured = Catalog { secured: true, ..catalog() };
    for (area, strategy) in [catalog(), secured].iter().flat_map(|catalog| generators(catalog, &[])) {
        let steps = generate(&strategy, 1);
        assert_eq!(steps, generate(&strategy, 1), "{area}");
        assert_ne!(steps, generate(&strategy, 2), "{area}");
        let read: Vec<Step> = steps.iter().map(|step| Step::from_line(&step.to_line()).unwrap()).collect();
        assert_eq!(read, steps, "{area}");
    }
}
