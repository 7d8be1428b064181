//! Tests for parsing mutant files.

use super::*;

fn parse(id: &str, text: &str) -> Result<Mutant, String> {
    super::parse(id, text, Keys::Targeted)
}

const TEXT: &str = r#"# Acknowledges too early.
source = "NN#7564"
file = "broker/server/src/x.rs"
find = '''
    if synced {
        answer();'''
replace = '''    answer();'''
invariant = "I1"
scenario = "power_loss_under_load"
seeds_max = 50
"#;

#[test]
fn multiline_values_keep_their_whitespace() {
    let mutant = parse("early", TEXT).unwrap();
    assert_eq!(mutant.find, "    if synced {\n        answer();");
    assert_eq!(mutant.replace, "    answer();");
    assert_eq!((mutant.id.as_str(), mutant.seeds_max), ("early", 50));
    assert_eq!(mutant.not_applicable, None);
}

#[test]
fn missing_or_unknown_keys_are_rejected() {
    assert!(parse("x", &TEXT.replace("seeds_max = 50\n", "")).unwrap_err().contains("seeds_max"));
    assert!(parse("x", &format!("{TEXT}colour = \"red\"\n")).unwrap_err().contains("colour"));
    assert!(parse("x", "find = '''\nno end\n").is_err());
}

#[test]
fn not_applicable_mutant_needs_no_other_keys() {
    let mutant = parse("x", "source = \"KAFKA-9892\"\nnot_applicable = \"no producer state\"\n").unwrap();
    assert_eq!(mutant.not_applicable.as_deref(), Some("no producer state"));
}

#[test]
fn blind_mutant_needs_only_its_edit() {
    let edit = TEXT.split("invariant").next().unwrap();
    assert_eq!(super::parse("x", edit, Keys::Edit).unwrap().replace, "    answer();");
    assert!(parse("x", edit).unwrap_err().contains("invariant"));
    assert!(super::parse("x", "source = \"own\"\n", Keys::Edit).unwrap_err().contains("file"));
}
