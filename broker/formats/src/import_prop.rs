//! A column that is written in one convention is read as written, or gets an error that names an option.

use crate::Format::Csv;
use crate::fixture::{avro_field, explained, import, stored, value_json};
use crate::{DateOrder, Decimal, ImportOptions};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::Value;
use std::collections::BTreeSet;

/// The values of the field `a`, or `None` after an error, which must name an option.
fn read(options: &ImportOptions, delimiter: char, cells: &[String], size: usize) -> Option<Vec<Value>> {
    let rows: String = cells.iter().map(|cell| format!("\"{cell}\"{delimiter}\n")).collect();
    let records = import(Csv, options, format!("a{delimiter}\n{rows}").as_bytes(), size).0;
    let records = records.inspect_err(|error| assert!(!error.cause.options().is_empty(), "{error}")).ok()?;
    let field = |record| serde_json::from_str::<Value>(&value_json(options, record)).unwrap()["a"].take();
    Some(records.into_iter().map(field).collect())
}

/// `units` with this many decimal places.
fn spell(units: u64, places: usize, decimal: Decimal, is_grouped: bool) -> String {
    let (point, thousands) = if decimal == Decimal::Point { ('.', ',') } else { (',', '.') };
    let mut text = format!("{units:0width$}", width = places + 1);
    let integer_digits = text.len() - places;
    if places > 0 {
        text.insert(integer_digits, point);
    }
    for at in (1..integer_digits).rev().filter(|at| is_grouped && (integer_digits - at).is_multiple_of(3)) {
        text.insert(at, thousands);
    }
    text
}

proptest! {
    #[test]
    fn numbers_keep_their_value(
        units in vec(prop_oneof![0..1000_u64, 0..1_000_000_u64, (1..999_u64).prop_map(|it| it * 1000), 0..1_u64 << 40], 1..5),
        places in 0..5_usize,
        decimal in select(vec![Decimal::Point, Decimal::Comma]),
        delimiter in select(vec![';', '\t']),
        (is_grouped, has_schema, can_restart, is_declared) in any::<(bool, bool, bool, bool)>(),
        size in 1..40_usize,
    ) {
        let schema = avro_field(if places == 0 { "\"long\"" } else { "\"double\"" });
        let read_options = ImportOptions {
            decimal: is_declared.then_some(decimal),
            ..if has_schema { schema } else { ImportOptions::default() }
        };
        let options = ImportOptions { can_restart, ..read_options };
        let cells: Vec<String> = units.iter().map(|units| spell(*units, places, decimal, is_grouped)).collect();
        let Some(values) = read(&options, delimiter, &cells, size) else {
            prop_assert!(!is_declared || !(can_restart || has_schema));
            return Ok(());
        };
        for ((value, units), cell) in values.iter().zip(&units).zip(&cells) {
            let expected = spell(*units, places, Decimal::Point, false).parse().ok();
            prop_assert!(value.as_f64() == expected || (value == cell && !has_schema && (!is_declared || cell.matches('.').count() == 3)));
        }
    }

    #[test]
    fn other_columns_change_no_number(
        rows in vec((
            select(vec!["1.125", "1.250", "1,125", "1,250", "2", "750", "2500", "0.5", "0,5"]),
            select(vec!["1.100.204", "1,100,204", "1.2", "2,50", "7", "x"]),
        ), 1..4),
        delimiter in select(vec![',', ';', '\t']),
    ) {
        let read = |has_others: bool| {
            let row = |(a, b): &(&str, &str)| format!("\"{a}\"{delimiter}\"{}\"\n", if has_others { b } else { "" });
            let file = format!("a{delimiter}b\n{}", rows.iter().map(row).collect::<String>());
            let values = explained(&stored(ImportOptions::default()), file).ok()?.0;
            let field = |value: &String| serde_json::from_str::<Value>(value).unwrap()["a"].take();
            Some(values.iter().map(field).collect::<Vec<_>>())
        };
        if let Some(values) = read(true) {
            let is_text = values.iter().zip(&rows).all(|(value, (cell, _))| value == cell);
            prop_assert!(is_text || read(false) == Some(values));
        }
    }

    #[test]
    fn dates_keep_their_day(
        dates in vec((1900..2100_u32, 1..=12_u32, 1..=28_u32), 1..5),
        order in select(vec![DateOrder::DayFirst, DateOrder::MonthFirst, DateOrder::YearFirst]),
        separator in select(vec!["/", "-", ""]),
        (can_restart, is_declared) in any::<(bool, bool)>(),
        size in 1..40_usize,
    ) {
        let cell = |(year, month, day): &(u32, u32, u32)| match order {
            DateOrder::DayFirst => format!("{day:02}{separator}{month:02}{separator}{year}"),
            DateOrder::MonthFirst => format!("{month:02}{separator}{day:02}{separator}{year}"),
            DateOrder::YearFirst => format!("{year}{separator}{month:02}{separator}{day:02}"),
        };
        let read_options = avro_field(r#"{"type":"int","logicalType":"date"}"#);
        let date_order = is_declared.then_some(order);
        let options = ImportOptions { can_restart, date_order, ..read_options };
        let expected = dates.iter().map(|(year, month, day)| format!("{year}-{month:02}-{day:02}").into());
        match read(&options, ',', &dates.iter().map(cell).collect::<Vec<_>>(), size) {
            Some(values) => prop_assert_eq!(values, expected.collect::<Vec<Value>>()),
            None => prop_assert!(!(is_declared || (can_restart && dates.iter().any(|date| date.2 > 12)))),
        }
    }

    #[test]
    fn a_column_has_one_type_in_any_order_of_its_rows(
        cells in vec(select(vec!["1", "2.5", "1.234", "1,234", "0,5", "007", "0E8", "true", "NA", "x", "[1]", "'1"]), 1..5),
        delimiter in select(vec![',', ';']),
        size in 1..20_usize,
    ) {
        let options = ImportOptions { can_restart: true, ..ImportOptions::default() };
        let mut cells: Vec<String> = cells.into_iter().map(str::to_owned).collect();
        let values = read(&options, delimiter, &cells, size);
        let present = values.iter().flatten().filter(|value| !value.is_null());
        let types: BTreeSet<_> = present.map(|it| (it.is_string(), it.is_number(), it.is_boolean())).collect();
        prop_assert!(types.len() <= 1);
        cells.reverse();
        let reversed = read(&options, delimiter, &cells, size).map(|values| values.into_iter().rev().collect());
        prop_assert_eq!(reversed, values);
    }

    #[test]
    fn any_text_in_a_date_field_is_read_or_rejected(text in "([0-9]{1,4}|[-/.: T+,é]|Jan|PM|UTC|20240131){1,12}", kind in 0..3_usize) {
        let (base, name) = [("int", "date"), ("int", "time-millis"), ("long", "timestamp-millis")][kind];
        let read = avro_field(&format!(r#"{{"type":"{base}","logicalType":"{name}"}}"#));
        let options = ImportOptions { time_zone: "UTC".parse().ok(), ..read };
        match import(Csv, &options, format!("a\n\"{text}\"").as_bytes(), 99).0 {
            Ok(records) => prop_assert_eq!(records.len(), 1),
            Err(error) => prop_assert_eq!(error.field.as_deref(), Some("a")),
        }
    }
}
