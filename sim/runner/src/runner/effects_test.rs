//! Tests of finding what never took effect.

use super::*;
use crate::runner::one::SeedResult;

/// A swarm seed in which everything but `missing` takes effect, with further counts.
fn effects(missing: &str, further: &[(Category, &str, u64)]) -> Effects {
    let mut run = CountedResult::from(SeedResult::empty(SWARM.into(), 0));
    run.features.push("base".into());
    let responses = counts::apis().into_iter().map(|api| (Category::Responses, format!("{api}/{SUCCESS}")));
    for (category, name) in responses.chain(counts::rules().into_iter().map(|rule| (Category::Rules, rule))) {
        run.counts.add(category, &name, u64::from(first_part(&name) != missing));
    }
    for (kinds, drawn, effective, suffix) in [
        (counts::client_kinds(), Category::Clients, Category::ClientSuccesses, ""),
        (counts::fault_kinds(), Category::FaultsDrawn, Category::FaultsFired, "/time"),
    ] {
        for kind in kinds.iter().filter(|kind| *kind != missing) {
            for category in [drawn, effective] {
                run.counts.add(category, &format!("{kind}{suffix}"), 1);
            }
        }
    }
    further.iter().for_each(|(category, name, count)| run.counts.add(*category, name, *count));
    let mut effects = Effects::default();
    effects.add(&run);
    effects
}

#[test]
fn anything_without_an_effect_is_an_error() {
    assert_eq!(effects("", &[]).require_all(), Ok(()));
    let checker = first_part(&counts::rules()[0]).to_owned();
    for (missing, further, expected) in [
        ("Fetch", None, "APIs without a response: Fetch"),
        ("Vote", Some((Category::Responses, "Vote/InvalidRequest", 1)), "APIs that always failed: Vote"),
        ("lister", None, "clients never drawn: lister"),
        ("wipe", None, "faults never drawn: wipe"),
        ("lister", Some((Category::Clients, "lister", 1)), "clients without an effect: lister"),
        (
            "",
            Some((Category::ClientErrors, "a/Vote", ERRORS_MIN)),
            "client requests that always failed: a/Vote",
        ),
        ("kill", Some((Category::FaultsDrawn, "kill/voted", 1)), "faults that never fired: kill"),
        (&checker, None, &format!("checkers that evaluated no rule: {checker}")),
    ] {
        let error = effects(missing, further.as_slice()).require_all().unwrap_err();
        assert_eq!(error, format!("not everything took effect\n{expected}"));
    }
}

#[test]
fn summary_ends_with_the_result_of_the_check() {
    let lines = effects("", &[]).describe(&[]);
    assert_eq!(lines.last().unwrap(), "every API, kind of client, fault and checker took effect");
    let lines = effects("wipe", &[]).describe(&[]);
    assert_eq!(lines[lines.len() - 2..], ["not everything took effect", "faults never drawn: wipe"]);
}

#[test]
fn summary_has_the_rates_of_features_and_faults() {
    let faults = [
        (Category::FaultsDrawn, "kill/time", 2),
        (Category::FaultsFired, "kill/time", 2),
        (Category::FaultsDrawn, "kill/voted", 2),
        (Category::FaultsFired, "kill/voted", 1),
    ];
    let lines = effects("", &faults).describe(&["base".into(), "wipe".into()]);
    let fired = counts::fault_kinds().len() + 3;
    let all = format!("{fired} of {} ({:.1} %)", fired + 1, 100.0 * fired as f64 / (fired + 1) as f64);
    for expected in [
        "features, in percent of 1 swarm seeds: base 100.0",
        "features never selected: wipe",
        &format!("faults fired: all {all}, with an event trigger 1 of 2 (50.0 %), swarm {all}"),
    ] {
        assert!(lines.iter().any(|line| line == expected), "{lines:?}");
    }
}

#[test]
fn harness_may_always_fail_only_in_runs_that_check_the_required_acls() {
    let mut effects = effects("", &[(Category::ClientErrors, "harness/Vote", ERRORS_MIN)]);
    assert_eq!(effects.require_all(), Ok(()));

    let mut other = CountedResult::from(SeedResult::empty(SWARM.into(), 1));
    other.counts.add(Category::ClientErrors, "harness/Vote", ERRORS_MIN);
    effects.add(&other);
    assert!(effects.require_all().unwrap_err().ends_with("always failed: harness/Vote"));
}
