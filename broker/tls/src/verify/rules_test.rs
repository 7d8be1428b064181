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
            r#""CN=broker.prod.example" is used for the name "DNS:broker.prod.example", which the name constraints of "CN=team""#,
        );
        rejected(case("CN=*.prod.example"), "name constraints");
        rejected(case("CN=a_b.prod.example").server("a_b.prod.example"), "name constraints");
        rejected(case("CN=kafka").server("kafka"), "name constraints");
        admitted(case("CN=*.team.example").server("a.team.example"));
    }
}

#[test]
fn a_malformed_alternative_name_hides_neither_the_common_name_nor_the_other_names() {
    let case = |subject, name| below_root(&[team(), leaf(subject).names(&[name, "URI:no scheme"])]);
    admitted(case("CN=a.team.example", "DNS:a.team.example"));
    rejected(case("CN=prod.example", "DNS:a.team.example").server("prod.example"), "name constraints");
    rejected(case("CN=a.team.example", "DNS:prod.example"), "name constraints");
}

#[test]
fn only_a_directory_constraint_limits_a_subject_that_has_a_dns_name() {
    let client = |subject| leaf(subject).names(&["DNS:a.team.example"]);
    admitted(below_root(&[team(), client("CN=broker.prod.example")]));
    let team = ca("CN=team").constraints(&["dir:O=Acme/OU=Team"], &[]);
    admitted(below_root(&[team.clone(), client("O=ACME/OU=printable~team/CN=app")]));
    rejected(below_root(&[team, client("O=Acme/CN=broker")]), "name constraints");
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
        case(&[], &["DNS:secret.team.example"], "DNS:*.team.example").server("secret.team.example"),
        case(&[], &["DNS:secret.team.example"], "DNS:s*t.team.example").server("secret.team.example"),
        case(&[], &["DNS:"], "DNS:a.example"),
    ] {
        rejected(rejection, "name constraints");
    }
    let mapped = case(&[], &["IP:10.0.0.0/255.0.0.0"], "IP:::ffff:10.0.0.1");
    rejected(mapped.clone().server("10.0.0.1"), "not valid for the host");
    rejected(mapped.server("::ffff:10.0.0.1"), "not valid for the host");
}

#[test]
fn the_constraints_of_each_ca_apply_even_if_java_loses_them() {
    let lower = ca("CN=Lower CA").constraints(&[], &["DNS:team.example"]);
    let case = below_root(&[team(), lower, leaf("CN=prod.example")]);
    rejected(case, r#"the name constraints of "CN=team""#);
}

#[test]
fn the_validity_path_length_and_critical_extensions_of_a_ca_apply_unless_it_is_trusted() {
    for (limited, cause) in [
        (Draft { years: EXPIRED, ..ca("CN=limited") }, "expired on"),
        (Draft { years: FUTURE, ..ca("CN=limited") }, "is not valid before"),
        (ca("CN=limited").basic_constraints(true, Some(0)), "has more CAs below it"),
        (ca("CN=limited").with("2.999.7", true, vec![5, 0]), "has an unknown critical extension"),
    ] {
        let drafts = [limited, ca("CN=sub"), leaf("CN=app")];
        admitted(Case::new(&drafts));
        rejected(below_root(&drafts), &format!(r#""CN=limited" in its chain {cause}"#));
    }
    rejected(below_root(&[Draft { years: EXPIRED, ..leaf("CN=app") }]), "expired on");
}

#[test]
fn each_trusted_ca_of_one_name_is_tried() {
    let roots = [1, 2, 3].map(|number| Draft { key: Key::Ed25519(number), ..ca("CN=root") });
    let truststore: Vec<_> = roots[..2].iter().map(|root| root.signed_by(root)).collect();
    let case = |root: &Draft| Case {
        truststore: truststore.clone(),
        ..Case::new(&[root.clone(), Draft { is_v1: true, ..leaf("CN=app") }])
    };
    admitted(case(&roots[0]));
    admitted(case(&roots[1]));
    rejected(case(&roots[2]), "invalid signature");
}

#[test]
fn a_certificate_may_have_the_subject_of_its_ca() {
    let root = || Draft { key: Key::P256(1), ..ca("CN=same") };
    let peer = || Draft { key: Key::P256(2), serial: 2, is_v1: true, ..leaf("CN=same") };
    admitted(Case::new(&[root(), peer()]));
    for invalid in [
        Case { chain: vec![peer().signed_by(&peer())], ..Case::new(&[root(), peer()]) },
        Case::new(&[root(), Draft { years: EXPIRED, ..peer() }]),
        Case::new(&[root(), Draft { hash_bits: 160, ..peer() }]),
        Case::new(&[root().basic_constraints(false, None), peer()]),
        Case::new(&[root().key_usage(0x80), peer()]),
        Case::new(&[root().constraints(&["dir:O=Other"], &[]), peer()]),
    ] {
        assert!(invalid.verify().is_err());
    }
}

#[test]
fn the_constraints_of_a_trusted_ca_apply_except_those_of_a_root_to_the_common_name_of_a_client() {
    let named = |name| Case::new(&[team(), leaf("CN=alice").names(&[name])]);
    admitted(named("DNS:a.team.example"));
    rejected(named("DNS:broker.prod.example"), "name constraints");
    admitted(Case::new(&[team(), leaf("CN=alice")]));
    admitted(Case::new(&[team(), leaf("CN=alice.smith")]));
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
    rejected(Case::new(&[leaf("CN=root").key_usage(0x04), leaf("CN=app")]), "is not a CA");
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
        (
            peer().with("2.5.29.15", false, vec![5, 0]),
            Some("malformed extension"),
            Some("malformed extension"),
        ),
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
fn cas_that_have_issued_each_other_lead_to_no_trusted_one() {
    let mut case = Case::new(&[ca("CN=a"), leaf("CN=app")]);
    case.truststore = below_root(&[]).truststore;
    case.chain.push(ca("CN=other").signed_by(&ca("CN=root")));
    for number in 0..8 {
        let [subject, issuer] = if number % 2 == 0 { ["CN=a", "CN=b"] } else { ["CN=b", "CN=a"] };
        case.chain.push(Draft { key: Key::Ed25519(number), ..ca(subject) }.signed_by(&ca(issuer)));
    }
    rejected(case, "unknown CA");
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
