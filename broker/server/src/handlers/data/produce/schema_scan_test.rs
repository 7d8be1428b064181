//! Tests which records the two passes of schema validation report.

use super::*;
use model::Timestamp;
use model::config::SubjectNameStrategy;
use records::batch::{BatchBuilder, Compression};
use schema::Format;

fn scan(compression: Compression, values: &[Option<Vec<u8>>]) -> SchemaScan {
    let mut batch = BatchBuilder::produced().compression(compression);
    for value in values {
        batch.push(Timestamp(1), Some(b"a key without a schema"), value.as_deref());
    }
    let value = Some(SchemaRule { strategy: SubjectNameStrategy::Topic, decodes_payload: true });
    SchemaScan { batch: batch.build(), cap_bytes: 1 << 20, validation: SchemaValidation { key: None, value } }
}

fn indexes(faults: &[SchemaFault]) -> Vec<i32> {
    faults.iter().map(|fault| fault.index).collect()
}

#[test]
fn each_invalid_record_is_reported_with_its_index() {
    let boolean = Schema::parse(Format::Avro, r#""boolean""#, &[]).unwrap();
    let verdicts = Verdicts::from([
        ((Field::Value, SchemaKey::Id(1)), Ok(Some(Decoder { schema: boolean, is_readable: true }))),
        ((Field::Value, SchemaKey::Id(2)), Err("unknown".to_owned())),
    ]);
    let (valid, too_long) = (wire::frame(1, &[1]), wire::frame(1, &[1, 1]));
    let values = [Some(valid), None, Some(too_long), Some(wire::frame(2, &[1])), Some(Vec::new())];
    for compression in [Compression::None, Compression::Gzip, Compression::Zstd] {
        let scan = scan(compression, &values);
        let schemas = verdicts.keys().copied().collect();
        assert_eq!(scan.named_schemas(), Ok(NamedSchemas { schemas, has_invalid: true }));
        let faults = scan.faults(&verdicts, 10).unwrap();
        assert_eq!(indexes(&faults), [2, 3, 4]);
        assert_eq!(faults[1].reason, "The value of record 3 is invalid: unknown");
        assert_eq!(indexes(&scan.faults(&verdicts, 0).unwrap()), [2]);
    }
}

#[test]
fn schema_beyond_the_limit_is_invalid() {
    let values: Vec<_> = (0..=SCHEMAS_MAX as i32).map(|id| Some(wire::frame(id, &[]))).collect();
    let scan = scan(Compression::None, &values);
    let named = scan.named_schemas().unwrap();
    assert!(named.has_invalid);
    let verdicts = named.schemas.into_iter().map(|schema| (schema, Ok(None))).collect();
    assert_eq!(indexes(&scan.faults(&verdicts, 10).unwrap()), [SCHEMAS_MAX as i32]);
}

#[test]
fn reason_names_a_field_only_for_a_producer_that_may_read_the_schema() {
    let text = r#"{"type":"record","name":"R","fields":[{"name":"salary","type":"boolean"}]}"#;
    let scan = scan(Compression::None, &[Some(wire::frame(1, &[7]))]);
    for is_readable in [true, false] {
        let decoder = Decoder { schema: Schema::parse(Format::Avro, text, &[]).unwrap(), is_readable };
        let verdicts = Verdicts::from([((Field::Value, SchemaKey::Id(1)), Ok(Some(decoder)))]);
        let reason = scan.faults(&verdicts, 1).unwrap().remove(0).reason;
        assert_eq!(reason.contains("salary"), is_readable, "{reason}");
    }
}
