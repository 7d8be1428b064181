//! Compares the verifier with Java's default trust manager on generated chains. It needs a JDK, and fails
//! without one.

// The test starts a JVM, and uses the wall clock as that does.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use super::generator::{FEATURES, generate};
use super::issuer::Case;
use super::{Defect, Rejection};
use base64::Engine;
use rustls::pki_types::UnixTime;
use std::collections::BTreeMap;
use std::io::Write;
use std::net::IpAddr;
use std::process::{Command, Stdio};

const CHAINS: u64 = 1400;

fn line(case: &Case) -> String {
    let encode = |der| base64::engine::general_purpose::STANDARD.encode(der);
    let list = |all: &[Vec<u8>]| all.iter().cloned().map(encode).collect::<Vec<_>>().join(",");
    format!("{} {} {} {}\n", case.role, case.host.unwrap_or("-"), list(&case.truststore), list(&case.chain))
}

/// For each case, `admitted` or Java's exception.
fn java_results(cases: impl Iterator<Item = Case>) -> Vec<String> {
    let mut java = Command::new("java")
        .args(["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"])
        .args(["--add-exports", "java.base/sun.security.util=ALL-UNNAMED"])
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/VerifyChains.java"))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("this test needs a JDK: `java` must be on the PATH");
    // The program writes nothing before its input ends.
    let mut input = java.stdin.take().unwrap();
    cases.for_each(|case| input.write_all(line(&case).as_bytes()).expect("the Java program has failed"));
    drop(input);
    let output = java.wait_with_output().unwrap();
    assert!(output.status.success(), "the Java program has failed");
    String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect()
}

/// Whether `docs/operate/tls.md` lists this rejection of a chain that Java admits.
fn is_listed(case: &Case, rejection: &Rejection, features: &[&str]) -> bool {
    let has = |feature| features.contains(&feature);
    match rejection.defect {
        _ if has("corruption") => true,
        Defect::Expired(_) | Defect::NotYetValid(_) => case.truststore.contains(&case.chain[0]),
        Defect::Host { ref host, .. } => {
            host.parse::<IpAddr>().is_ok()
                && rejection.peer.as_ref().is_some_and(|subject| subject.contains(host))
        }
        Defect::UnsupportedSignature(_) | Defect::V1Issuer => true,
        // The constraints of a trusted CA, or of several CAs.
        Defect::NameConstraints(_) | Defect::NameOutsideConstraints { .. } => {
            has("trusted CA") || has("truststore") || combines_constraints(features)
        }
        Defect::UnknownIssuer(_) | Defect::OtherIssuer(_) | Defect::BadSignature(_) => {
            has("key identifiers") || (has("self-issued") && has("v1"))
        }
        _ => false,
    }
}

/// Whether that page lists why Java rejects a chain that Tidemark admits.
fn is_listed_exception(exception: &str, features: &[&str]) -> bool {
    let has = |feature| features.contains(&feature);
    let has_other_path =
        has("extra certificates") || has("cross-signed") || (has("self-issued") && has("order"));
    let is_about_constraints =
        ["name constraints", "Unexpected error", "is null"].iter().any(|part| exception.contains(part));
    exception.contains("critical policy qualifiers")
        || (has_other_path && exception.contains("PKIX path"))
        || (has("corruption") && !exception.contains("PKIX path"))
        || (is_about_constraints && combines_constraints(features))
}

fn combines_constraints(features: &[&str]) -> bool {
    features.contains(&"nested constraints")
        || features.iter().filter(|it| it.contains("constrain")).count() > 1
}

/// `TIDEMARK_CHAINS` sets another number of chains.
#[test]
fn generated_chains_get_the_result_of_java() {
    let count = std::env::var("TIDEMARK_CHAINS").map_or(CHAINS, |count| count.parse().unwrap());
    let mut ours = Vec::new();
    let java = java_results((0..count).map(generate).map(|(case, features)| {
        let result = case.verify_at(UnixTime::now()).map_err(|why| (is_listed(&case, &why, &features), why));
        ours.push((features, result, line(&case)));
        case
    }));
    assert_eq!(java.len(), ours.len());
    let (mut totals, mut alone) = (BTreeMap::<String, u32>::new(), BTreeMap::<_, u32>::new());
    let mut differences = Vec::new();
    for (seed, ((features, ours, input), java)) in ours.iter().zip(java).enumerate() {
        let outcome = match (ours, java == "admitted") {
            (Ok(()), true) => "both admit".to_owned(),
            (Err(_), false) => "both reject".to_owned(),
            (Ok(()), false) if is_listed_exception(&java, features) => "only Tidemark admits".to_owned(),
            (Err((true, why)), true) => {
                format!("only Java admits: {}", format!("{:?}", why.defect).split(['(', ' ']).next().unwrap())
            }
            _ => {
                let ours = ours.as_ref().map_err(|(_, why)| why.to_string());
                differences.push(format!("seed {seed} {features:?}: {ours:?}, but Java: {java}\n{input}"));
                continue;
            }
        };
        if let [feature] = features[..] {
            *alone.entry((feature, outcome.clone())).or_default() += 1;
        }
        *totals.entry(outcome).or_default() += 1;
    }
    println!("{totals:#?}");
    assert!(differences.is_empty(), "{} differences:\n{}", differences.len(), differences.join("\n"));
    for (feature, _) in FEATURES {
        // An extra certificate can only mislead Java's choice of a path.
        let other = if *feature == "extra certificates" { "only Tidemark admits" } else { "both reject" };
        for outcome in ["both admit", other] {
            assert!(
                alone.contains_key(&(*feature, outcome.to_owned())),
                "{feature} alone never gives: {outcome}"
            );
        }
    }
}
