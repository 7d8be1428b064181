//! Importing an export gives the same records, and no exported cell is a formula.

use crate::fixture::{ORDER, avro, export, registered, without_lines};
use crate::json::syntax;
use crate::{Format, ImportOptions, Importer, Metadata, Record};
use bytes::Bytes;
use proptest::collection::{btree_map, vec};
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::mem::discriminant;

/// Texts that are put together from the pieces that matter to a reader or a spreadsheet.
fn text() -> impl Strategy<Value = String> {
    let pieces = vec![
        "'", "\"", ",", ";", "|", "\t", "\n", "\r", " ", "\u{a0}", "\u{feff}", "\0", "=", "-", "+", "@", ".",
        "0", "1", "234", "e", "a", "é", "😀", "null", "TRUE", "[", "]", "{", "}", "\\", "sep=", "\u{2212}",
        "NA", "N",
    ];
    vec(select(pieces), 0..5).prop_map(|pieces| pieces.concat())
}

fn float() -> impl Strategy<Value = f64> {
    prop_oneof![proptest::num::f64::NORMAL, (-9999..9999).prop_map(|number| f64::from(number) / 1000.0)]
}

fn json_value() -> impl Strategy<Value = Value> {
    prop_oneof![
        4 => text().prop_map(Value::from),
        1 => any::<i64>().prop_map(Value::from),
        1 => float().prop_map(Value::from),
        1 => any::<Option<bool>>().prop_map(Value::from),
        1 => vec(text(), 0..3).prop_map(Value::from),
    ]
}

fn bytes() -> impl Strategy<Value = Option<Bytes>> {
    option::of(prop_oneof![text().prop_map(Bytes::from), vec(any::<u8>(), 0..6).prop_map(Bytes::from)])
}

fn read_values(options: &ImportOptions, values: &[Value]) -> Vec<Record> {
    without_lines(
        Importer::read_all(Format::Json, options.clone(), json!(values).to_string().as_bytes()).unwrap(),
    )
}

/// The records that an import of the export gives, for each format.
fn reimported(options: &ImportOptions, metadata: Metadata, records: &[Record]) -> [Vec<Record>; 3] {
    [Format::Csv, Format::Json, Format::JsonLines].map(|format| {
        let file = export(format, options, metadata, records);
        // Without metadata and a schema, any text may be a name or a value.
        let envelope = metadata != Metadata::default();
        let header_line = (!envelope && options.value_schema.is_none()).then_some(1);
        let options = ImportOptions { envelope, header_line, ..options.clone() };
        let read = Importer::read_all(format, options, file.as_bytes());
        without_lines(read.unwrap_or_else(|error| panic!("{error} in {file:?}")))
    })
}

proptest! {
    #[test]
    fn objects_without_a_schema_are_reimported(mut objects in vec(btree_map(text(), json_value(), 1..4), 1..4), offset: bool) {
        // Without metadata, a column has one type.
        let mut types = BTreeMap::new();
        for object in objects.iter_mut().filter(|_| !offset) {
            object.retain(|name, value| {
                value.is_null() || *types.entry(name.clone()).or_insert(discriminant(value)) == discriminant(value)
            });
        }
        objects.retain(|object| !object.is_empty());
        let (options, objects) = (ImportOptions::default(), objects.iter().map(|object| json!(object)).collect::<Vec<_>>());
        for records in reimported(&options, Metadata { offset, ..Metadata::default() }, &read_values(&options, &objects)) {
            // CSV has one order of fields for all records.
            let parse = |record: &Record| serde_json::from_slice::<Value>(record.value.as_ref().unwrap()).unwrap();
            prop_assert_eq!(&records.iter().map(parse).collect::<Vec<_>>(), &objects);
        }
    }

    #[test]
    fn avro_records_are_reimported(orders in vec((any::<i64>(), text(), float(), any::<bool>(), option::of(text())), 0..4)) {
        let order = |(id, item, price, paid, note)| json!({"id": id, "item": item, "unit_price": price, "paid": paid, "note": note});
        let options = avro(ORDER);
        let records = read_values(&options, &orders.into_iter().map(order).collect::<Vec<_>>());
        for again in reimported(&options, Metadata::default(), &records) {
            prop_assert_eq!(&again, &records);
        }
    }

    #[test]
    fn null_empty_and_missing_fields_stay_distinct(
        objects in vec(btree_map(select(vec!["a", "b"]), option::of(text()), 0..3), 1..4),
        is_avro: bool,
    ) {
        let nullable = json!(["null", "string"]);
        let field = |name: &str| json!({"name": name, "type": nullable, "default": null});
        let (format, schema) = match is_avro {
            true => (schema::Format::Avro, json!({"type": "record", "name": "R", "fields": [field("a"), field("b")]})),
            false => (schema::Format::Json, json!({"type": "object", "properties": {"a": {"type": nullable}, "b": {"type": nullable}}})),
        };
        let options = ImportOptions { value_schema: Some(registered(format, &schema.to_string())), ..ImportOptions::default() };
        let records = read_values(&options, &objects.iter().map(|object| json!(object)).collect::<Vec<_>>());
        for again in reimported(&options, Metadata::ALL, &records) {
            prop_assert_eq!(&again, &records);
        }
    }

    #[test]
    fn keys_headers_tombstones_and_raw_values_are_reimported(parts in vec((bytes(), bytes(), vec((text(), bytes()), 0..2)), 1..4)) {
        // A value that is JSON comes back without its white space.
        let compact = |value: Bytes| {
            str::from_utf8(&value).ok().and_then(|text| syntax::compact(text).ok()).map_or(value.clone(), Bytes::from)
        };
        let record = |(key, value, headers): (_, Option<Bytes>, _)| Record { key, value: value.map(compact), headers, ..Record::default() };
        let records: Vec<Record> = parts.into_iter().map(record).collect();
        for again in reimported(&ImportOptions::default(), Metadata::ALL, &records) {
            prop_assert_eq!(&again, &records);
        }
    }

    #[test]
    fn no_exported_text_starts_a_formula_or_is_a_number(text in text()) {
        let options = ImportOptions::default();
        let file = export(Format::Csv, &options, Metadata::default(), &read_values(&options, &[json!({"a": text})]));
        let cell = file.strip_prefix("a\n").unwrap();
        let cell = cell.strip_prefix('"').map_or(cell, |quoted| quoted.strip_suffix("\"\n").unwrap()).trim();
        prop_assert!(!cell.starts_with(['=', '+', '-', '@']), "{:?}", cell);
        prop_assert!(cell.parse::<f64>().is_err(), "{:?}", cell);
    }
}
