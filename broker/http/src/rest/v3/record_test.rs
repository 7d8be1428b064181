//! Tests which combinations of fields a key or value may have.

use super::*;

fn encoding(text: &str) -> Result<Encoding, u32> {
    let data = parse_data(&mut Cursor::new(text.as_bytes()).unwrap());
    data.map(|data| data.unwrap().encoding).map_err(|error| error.error_code)
}

#[test]
fn data_without_a_type_uses_a_registered_schema() {
    let latest = Encoding::Schema(Naming::TopicName, Source::Version(Version::Latest));
    assert_eq!(encoding(r#"{"data":1,"subject":null}"#), Ok(latest));
    let by_id = Encoding::Schema(Naming::RecordName, Source::Id(3));
    assert_eq!(encoding(r#"{"schema_id":3,"subject_name_strategy":"RECORD_NAME"}"#), Ok(by_id));
    assert_eq!(encoding(r#"{"type":"STRING","data":"a"}"#), Ok(Encoding::Schemaless(Embedded::String)));
}

#[test]
fn conflicting_fields_are_rejected() {
    let conflicts = [
        r#"{"type":"JSON","subject":"s"}"#,
        r#"{"type":"BINARY","schema_id":1}"#,
        r#"{"type":"AVRO"}"#,
        r#"{"type":"AVRO","schema":"\"int\"","schema_id":1}"#,
        r#"{"schema":"\"int\""}"#,
        r#"{"schema_id":1,"schema_version":1}"#,
        r#"{"subject":"s","subject_name_strategy":"TOPIC_NAME"}"#,
    ];
    for text in conflicts {
        assert_eq!(encoding(text), Err(400), "{text}");
    }
}
