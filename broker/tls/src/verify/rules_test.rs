//! Tests of each rule of path validation, and of what its rejection says.

use super::issuer::*;
use crate::fixtures::assert_contains;
use proptest::prelude::*;

/// A client's chain below a root without restrictions.
fn below_root(drafts: &[Draft]) -> Case {
    Case::new(&[&[ca("CN=root")], drafts].concat())
}

#[track_caller]
fn admitted(case: Case) {
    case.verify().unwrap();
}

#[track_caller]
fn rejected(case: Case, message: &str) {
    assert_contains(case.verify().unwrap_err(), message);
}

fn team() -> Draft {
    ca("CN=team").constraints(&["DNS:team.example"], &[])
}

#[test]
fn a_common_name_must_be_within_the_name_constraints() {
    for is_v1 in [false, true] {
        let case = |subject| below_root(&[team(), Draft { is_v1, ..leaf(subject) }]);
        admitted(case("CN=app.team.example"));
        admitted(case("CN=app.team.example").server("app.team.example"));
        rejected(
            case("CN=broker.prod.example"),
            r#""CN=broker.prod.example" has the name "DNS:broker.prod.example", which the name constraints of "CN=team""#,
        );
        rejected(case("CN=*.prod.example"), "name constraints");
        rejected(case("CN=a_b.prod.example").server("a_b.prod.example"), "not valid for the host");
    }
}

#[test]
fn a_malformed_alternative_name_hides_neither_the_common_name_nor_the_other_names() {
    let case = |subject, name| below_root(&[team(), leaf(subject).names(&[name, "URI:no scheme"])]);
    admitted(case("CN=a.team.example", "DNS:a.team.example"));
    rejected(case("CN=prod.example", "DNS:a.team.example"), "DNS:prod.example");
    rejected(case("CN=a.team.example", "DNS:prod.example"), "DNS:prod.example");
}

#[test]
fn only_a_directory_constraint_limits_a_subject_that_has_a_dns_name() {
    let client = |subject| leaf(subject).names(&["DNS:a.team.example"]);
    admitted(below_root(&[team(), client("CN=broker.prod.example")]));
    let team = ca("CN=team").constraints(&["dir:O=Acme/OU=Team"], &[]);
    admitted(below_root(&[team.clone(), client("O=ACME/OU=printable~team/CN=app")]));
    rejected(below_root(&[team, client("O=Acme/CN=broker")]), r#"the name "CN=broker,O=Acme""#);
}

/// Updates of Java 17 disagree on these.
#[test]
fn dots_wildcards_and_mapped_addresses_do_not_evade_constraints() {
    let case = |permitted: &[&str], excluded: &[&str], name| {
        below_root(&[ca("CN=team").constraints(permitted, excluded), leaf("CN=An App").names(&[name])])
    };
    admitted(case(&["DNS:.team.example"], &[], "DNS:a.team.example"));
    admitted(case(&["DNS:team.example"], &["DNS:a.b.team.example"], "DNS:*.team.example"));
    admitted(case(&[], &["IP:0.0.0.0/0.0.0.0"], "IP:fd00::1"));
    for rejection in [
        case(&["IP:0.0.0.0/0.0.0.0"], &[], "IP:fd00::1"),
        case(&["DNS:.team.example"], &[], "DNS:team.example"),
        case(&[], &["DNS:.team.example"], "DNS:a.team.example"),
        case(&[], &["DNS:secret.team.example"], "DNS:*.team.example"),
        case(&[], &["DNS:secret.team.example"], "DNS:s*t.team.example"),
        case(&[], &["DNS:"], "DNS:a.example"),
        case(&[], &["IP:10.0.0.0/255.0.0.0"], "IP:::ffff:10.0.0.1"),
    ] {
        rejected(rejection, "name constraints");
    }
}

#[test]
fn the_constraints_of_each_ca_apply_even_if_java_loses_them() {
    let lower = ca("CN=Lower CA").constraints(&[], &["DNS:team.example"]);
    let case = below_root(&[team(), lower, leaf("CN=prod.example")]);
    assert!(case.verify().unwrap_err().defect.is_stricter_than_java());
    rejected(case, r#"the name constraints of "CN=team""#);
}

#[test]
fn the_validity_of_a_trusted_ca_does_not_apply() {
    admitted(Case::new(&[Draft { years: EXPIRED, ..team() }, leaf("CN=app.team.example")]));
}

#[test]
fn the_constraints_of_a_trusted_ca_apply_except_those_of_a_root_to_the_common_name_of_a_client() {
    let named = |name| Case::new(&[team(), leaf("CN=alice").names(&[name])]);
    admitted(named("DNS:a.team.example"));
    rejected(named("DNS:broker.prod.example"), r#"the name constraints of "CN=team""#);
    admitted(Case::new(&[team(), leaf("CN=alice")]));
    let mut with_sub_ca = below_root(&[team(), leaf("CN=broker.prod.example")]);
    with_sub_ca.truststore.push(with_sub_ca.chain[1].clone());
    rejected(with_sub_ca, r#"the name constraints of "CN=team""#);
    admitted(Case::new(&[team(), leaf("CN=a.team.example")]).server("a.team.example"));
    rejected(Case::new(&[team(), leaf("CN=prod.example")]).server("prod.example"), "name constraints");
    let team = ca("CN=team").constraints(&["dir:O=Acme/OU=Team"], &[]);
    admitted(Case::new(&[team.clone(), leaf("O=Acme/OU=Team/CN=app")]));
    rejected(Case::new(&[team, leaf("O=Acme/CN=broker")]), "name constraints");
}

#[test]
fn an_issuer_needs_key_cert_sign() {
    let case = |usage| below_root(&[ca("CN=sub").key_usage(usage), leaf("CN=app")]);
    admitted(case(0x04));
    rejected(case(0x82), r#""CN=app" is invalid, because "CN=sub" in its chain may not issue certificates"#);
    rejected(Case::new(&[ca("CN=root").key_usage(0x82), leaf("CN=app")]), "keyCertSign");
}

#[test]
fn each_usage_extension_of_the_peer_must_allow_its_role_unless_it_is_trusted() {
    let peer = || leaf("CN=localhost");
    for (peer, client, server) in [
        (peer().key_usage(0x20), Some("keyUsage lacks digitalSignature"), Some("keyUsage")),
        (peer().netscape_type(0x40), Some("nsCertType lacks client"), None),
        (peer().netscape_type(0x80), None, Some("nsCertType lacks server")),
        (peer().purposes(&[SERVER_AUTH]), Some("extendedKeyUsage lacks clientAuth"), None),
        (peer().purposes(&[CLIENT_AUTH]), None, Some("extendedKeyUsage lacks serverAuth")),
        (peer().purposes(&["2.5.29.37.0"]), None, None),
        (peer().with("2.5.29.15", false, vec![5, 0]), Some("malformed keyUsage"), Some("malformed keyUsage")),
    ] {
        let issued = below_root(&[peer]);
        admitted(Case { truststore: issued.chain.clone(), ..issued.clone() });
        for (case, message) in [(issued.clone(), client), (issued.server("localhost"), server)] {
            match message {
                Some(message) => rejected(case, message),
                None => admitted(case),
            }
        }
    }
}

#[test]
fn the_extensions_of_company_cas_are_admitted() {
    let sub = || ca("CN=sub");
    for sub in [
        sub().inhibit_any_policy(0),
        sub().policies(&["1.2.1"], false).policy_constraints(Some(0), Some(0)),
        sub()
            .policies(&["1.2.2"], false)
            .policy_mappings(&[("1.2.2", "1.2.1")])
            .policy_constraints(Some(0), None),
        sub().purposes(&[SERVER_AUTH]),
    ] {
        admitted(below_root(&[sub, leaf("CN=app").policies(&["1.2.1"], false)]));
    }
    let strict = sub().policies(&["1.2.2"], false).policy_constraints(Some(0), None);
    rejected(below_root(&[strict, leaf("CN=app").policies(&["1.2.1"], false)]), "policyConstraints");
    rejected(below_root(&[sub().policies(&["1.2.1"], true), leaf("CN=app")]), "qualifiers");
}

#[test]
fn an_unknown_critical_extension_is_named() {
    let case = below_root(&[ca("CN=sub").with("2.999.7", true, vec![5, 0]), leaf("CN=app")]);
    rejected(case, r#""CN=sub" in its chain has the unknown critical extension 2.999.7"#);
}

#[test]
fn a_chain_may_be_out_of_order_but_not_longer_than_ten() {
    let mut case = below_root(&[ca("CN=upper"), ca("CN=lower"), leaf("CN=app")]);
    case.chain.swap(1, 2);
    case.chain.resize(10, case.truststore[0].clone());
    admitted(case.clone());
    case.chain.push(case.truststore[0].clone());
    rejected(case, "more than 10 certificates");
}

#[test]
fn a_search_fails_if_a_trusted_certificate_that_is_not_a_ca_has_signed() {
    let (sub, other) = (ca("CN=sub"), leaf("CN=other").key_usage(0x80));
    let mut case = below_root(&[sub.clone(), leaf("CN=app")]);
    case.chain.push(sub.signed_by(&other));
    admitted(case.clone());
    case.truststore.push(other.signed_by(&other));
    rejected(case, r#""CN=other" in its chain is not a CA"#);
}

#[test]
fn the_work_for_one_chain_is_limited() {
    // Each CA named a may have issued each one named b, and the reverse.
    let mut case = Case::new(&[ca("CN=a"), leaf("CN=app")]);
    case.truststore = below_root(&[]).truststore;
    for number in 0..9 {
        let [subject, issuer] = if number % 2 == 0 { ["CN=a", "CN=b"] } else { ["CN=b", "CN=a"] };
        case.chain.insert(1, Draft { key: Key::Ed25519(number), ..ca(subject) }.signed_by(&ca(issuer)));
    }
    case.chain.swap(1, 2);
    rejected(case, "too many attempts");

    let mut case = below_root(&[leaf("CN=app")]);
    let root = |number| Draft { key: Key::Ed25519(number), ..ca("CN=root") };
    case.chain = vec![leaf("CN=app").signed_by(&root(200))];
    case.truststore = (0..70).map(|number| root(number).signed_by(&root(number))).collect();
    rejected(case, "too many signature checks");

    let wide = ca("CN=sub").constraints(&[], &["DNS:a"; 1000]);
    rejected(below_root(&[wide, leaf("CN=app").names(&["DNS:b"; 1000])]), "too many comparisons");
}

#[test]
fn a_rejection_escapes_and_shortens_the_names_that_it_quotes() {
    let subject = format!("CN={}\nERROR", "a".repeat(5000));
    let case = below_root(&[Draft { issuer: Some("CN=b\nERROR".to_owned()), ..leaf(&subject) }]);
    let message = case.verify().unwrap_err().to_string();
    assert!(message.len() < 400 && !message.contains('\n'), "{message}");
}

proptest! {
    /// The CA signs the bytes, so they reach every check.
    #[test]
    fn a_corrupt_extension_never_panics(
        in_ca: bool,
        which: prop::sample::Index,
        changes in prop::collection::vec(any::<(prop::sample::Index, u8)>(), 1..4),
    ) {
        let names = ["DNS:*.a.b", "IP:10.0.0.1", "URI:a://u@[::1]:1/%20#f", "email:a@b", "dir:O=a+CN=b", "other:a"];
        let bases = ["DNS:a.b", "IP:10.0.0.0/255.0.0.0", "URI:.a", "email:b", "dir:O=a"];
        let draft = |subject| {
            let draft = ca(subject).key_usage(0x84).names(&names).constraints(&bases, &["DNS:c"]).issuer_id(1, Some(1));
            draft.policies(&["1.2.1"], false).policy_mappings(&[("1.2.1", "1.2.2")]).policy_constraints(Some(2), None)
        };
        let mut drafts = [draft("CN=sub"), draft("O=a/CN=app")];
        let (_, is_critical, value) = which.get_mut(&mut drafts[usize::from(!in_ca)].extensions);
        *is_critical = false;
        for (at, byte) in changes {
            *at.get_mut(value) = byte;
        }
        if let Err(rejection) = below_root(&drafts).server("a.a.b").verify() {
            prop_assert!(!rejection.to_string().contains(char::is_control));
        }
    }
}
