//! Properties and fuzzing of the JAAS parser.

use super::*;
use crate::fuzz_prop::{fuzz, fuzz_text};
use proptest::prelude::*;

fn quoted(text: &str) -> String {
    format!(
        "\"{}\"",
        text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n").replace('\r', "\\r")
    )
}

proptest! {
    #[test]
    fn any_options_survive_quoting(
        options in prop::collection::btree_map("(?s).{0,8}", "(?s).{0,16}", 0..5),
        space in "[ \t\r\n]{1,3}|/\\* [a-z\"]* \\*/|// [a-z\"]*\n",
    ) {
        let mut text = format!("{}{space}Required", LoginModule::Plain.class_name());
        for (key, value) in &options {
            text += &[space.as_str(), &quoted(key), &space, "=", &space, &quoted(value)].concat();
        }
        let parsed = JaasConfig::parse(&(text + ";")).unwrap().entries.remove(0).options;
        let parsed = parsed.into_iter().map(|(key, value)| (key, value.expose().clone()));
        prop_assert_eq!(parsed.collect::<BTreeMap<_, _>>(), options);
    }
}

fn check(error: JaasError, input: &[u8]) {
    assert!(!error.to_string().contains("secret"), "{error}");
    if let JaasError::Syntax { line, column, .. } = error {
        let longest = input.split(|byte| b"\r\n".contains(byte)).map(<[u8]>::len).max().unwrap();
        assert!(line >= 1 && (1..=longest + 1).contains(&column));
    }
}

#[test]
fn fuzz_line() {
    let options = r#"required /* a */ username=a password="secret\101\"" user_a='secret' // b"#;
    fuzz_text(
        &[&format!("{} {options}\n;", LoginModule::Plain.class_name())],
        |text| match JaasConfig::parse(text) {
            Ok(config) => assert!(config.has(LoginModule::Plain)),
            Err(error) => check(error, text.as_bytes()),
        },
    );
}

#[test]
fn fuzz_file() {
    fuzz(&[include_str!("../testdata/server_jaas.conf")], |bytes| {
        if let Err(error) = JaasFile::parse(bytes).and_then(|file| file.server_section("INTERNAL")) {
            check(error, bytes);
        }
    });
}
