//! Compares this module with Apache Avro's Java library, on the lines that
//! `tests/conformance/avro/Oracle.java` prints.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use crate::{Format, JsonForm, Schema, incompatibilities};

#[derive(Default)]
struct Tally {
    agreed: BTreeMap<String, usize>,
    differences: Vec<String>,
}

impl Tally {
    fn record(&mut self, what: &str, agrees: bool, details: impl FnOnce() -> String) {
        if agrees {
            *self.agreed.entry(what.to_owned()).or_default() += 1;
        } else {
            self.differences.push(format!("{what}: {}", details()));
        }
    }

    fn parse(&mut self, side: &Value) -> Option<Schema> {
        let ours = Schema::parse(Format::Avro, side["text"].as_str().unwrap(), &[]);
        let canonical = side["canonical"].as_str();
        let what = if canonical.is_some() { "canonical text" } else { "invalid schema" };
        self.record(what, ours.as_ref().ok().map(Schema::canonical) == canonical, || {
            format!("{side}\n  {ours:?}")
        });
        ours.ok().filter(|_| canonical.is_some())
    }

    fn compare_values(&mut self, writer: &Schema, binary: &str, json: &str) {
        let (binary, json) = (STANDARD.decode(binary).unwrap(), serde_json::from_str::<Value>(json).unwrap());
        let decode = |payload: &[u8]| {
            writer.validate(payload)?;
            writer
                .decode(payload, JsonForm::Standard)
                .map(|text| serde_json::from_str::<Value>(&text).unwrap())
        };
        let (decoded, again) =
            (decode(&binary), writer.encode(&json, JsonForm::Standard).and_then(|ours| decode(&ours)));
        let agrees = decoded.as_ref() == Ok(&json) && again.as_ref() == Ok(&json);
        self.record("value", agrees, || format!("{writer:?} {json}\n  {decoded:?}\n  {again:?}"));
    }
}

#[test]
#[ignore = "reads the cases from standard input; run `cargo xtask conformance avro`"]
fn results_equal_those_of_the_java_library() {
    let (mut tally, mut rules) = (Tally::default(), BTreeMap::<String, usize>::new());
    for line in std::io::stdin().lines() {
        let case: Value = serde_json::from_str(&line.unwrap()).unwrap();
        let (Some(reader), Some(writer)) = (tally.parse(&case["reader"]), tally.parse(&case["writer"]))
        else {
            continue;
        };
        let (found, expected) = (incompatibilities(&reader, &writer), case["compatible"] == true);
        let what = if expected { "compatible" } else { "incompatible" };
        tally.record(what, found.is_empty() == expected, || format!("{case}\n  {found:?}"));
        if let Some(rule) = case["rules"][0].as_str() {
            *rules.entry(rule.to_owned()).or_default() += 1;
        }
        if let (Some(binary), Some(json)) = (case["binary"].as_str(), case["json"].as_str()) {
            tally.compare_values(&writer, binary, json);
        }
    }
    println!("equal results: {:#?}\nJava's first rule in incompatible pairs: {rules:#?}", tally.agreed);
    tally.differences.sort_by_key(String::len);
    let shortest = &tally.differences[..tally.differences.len().min(10)];
    assert!(shortest.is_empty(), "{} differences:\n{}", tally.differences.len(), shortest.join("\n"));
    let (compatible, incompatible) = (tally.agreed["compatible"], tally.agreed["incompatible"]);
    assert!(compatible.min(incompatible) * 4 >= compatible + incompatible, "one result is too rare");
    assert_eq!(rules.len(), 7, "a rule was never violated");
}
