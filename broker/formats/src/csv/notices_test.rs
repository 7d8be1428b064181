//! Tests that a format which a column's cells do not prove gives an error or a notice.

use crate::fixture::{avro_field, explained, stored};
use crate::{DateOrder, Decimal, ImportOptions, ReadOptions};

fn plain() -> ImportOptions {
    stored(ReadOptions::default())
}

#[test]
fn other_columns_alone_do_not_make_a_thousands_separator() {
    for file in [
        "build,a\n1.100.204,1.125\n1.101.310,2\n",
        "build,a\n1.100.204,1.250\n1.101.310,120\n",
        "build;a\n1.100.204;1.250\n1.101.310;2\n",
        "build\ta\n1.100.204\t1.125\n1.101.310\t12\n",
        "price;a\n2,50;1.125\n3;2\n",
        "price;a\n2,50;1.200\n3;750\n4;2500\n",
        "price,a\n\"1.200,50\",1.125\n3,2\n",
        "version;a\n1.2;1,250\n1.3;2\n",
        "size|a\n1,100,204|1,125\n1,101,310|2\n",
        "version,a\n1.2,\"1,125\"\n1.3,2500\n",
    ] {
        let message = explained(&plain(), file).expect_err(file);
        assert!(message.starts_with("line 2, column 2 (\"a\")"), "{message}");
        assert!(message.ends_with("(use --decimal point or --decimal comma)"), "{message}");
    }
}

#[test]
fn separator_that_the_cells_do_not_prove_has_a_notice() {
    for (options, file, value, reading) in [
        (plain(), "a,b\n1.125,x\n2,y\n", "1.125", "decimal separator, because of the delimiter"),
        (plain(), "a;b\n1,125;0,5\n", "1.125", "decimal separator, because of the numbers in other"),
        (plain(), "a;b\n1.234;2,50\n750;3\n", "1234", "thousands separator, because of the numbers in other"),
        (plain(), "a;b\n1.000;2,50\n5;3\n", "1000", "thousands separator"),
        (plain(), "a;b\n1.234;3.645.000\n891;5\n", "1234", "thousands separator"),
        (plain(), "a,b\n\"1,234\",1.50\n", "1234", "thousands separator"),
        (plain(), "a\tb\n1,000\t1.50\n5\t2\n", "1000", "thousands separator"),
        (
            stored(avro_field("\"int\"")),
            "a;\n1.234;\n",
            "1234",
            "thousands separator, because of the schema's",
        ),
    ] {
        let (values, notices) = explained(&options, file).expect(file);
        assert_eq!(values[0].split([':', ',', '}']).nth(1), Some(value), "{file}");
        let is_about_a = |notice: &String| notice.starts_with("in column \"a\"") && notice.contains(reading);
        assert!(notices.iter().any(is_about_a), "{file}: {notices:?}");
    }
}

#[test]
fn cells_or_an_option_that_prove_the_separator_give_no_notice() {
    let declared = stored(ReadOptions { decimal: Some(Decimal::Comma), ..ReadOptions::default() });
    for (options, file) in [
        (plain(), "a,b\n1.125,\"1,234\"\n0.5,\"1,234,567\"\n"),
        (plain(), "a;b\n1.200;1\n2,5;2\n"),
        (declared, "a;b\n1.125;1.100.204\n"),
    ] {
        assert_eq!(explained(&options, file).unwrap().1, [""; 0], "{file}");
    }
}

#[test]
fn one_notice_names_all_columns_with_the_same_reading() {
    let names: Vec<String> = (0..30).map(|index| format!("c{index}")).collect();
    let file = format!("{}\n{}\n", names.join(","), ["1.125"; 30].join(","));
    let notice = format!(
        "in columns \"{}\", the point of a number like 1.234 is read as a decimal separator, because of the \
         delimiter (otherwise use --decimal comma)",
        names.join("\", \"")
    );
    assert_eq!(explained(&plain(), &file).unwrap().1, [notice]);
}

#[test]
fn number_that_may_be_a_code_has_a_notice() {
    let notice = "in column \"build\", a cell like 1.234.567 is read as the number 1234567 (for a code, use --text-column NAME)";
    assert_eq!(explained(&plain(), "build,n\n1.100.204,1\n").unwrap().1, [notice]);
    let text = stored(ReadOptions { text_columns: vec!["build".to_owned()], ..ReadOptions::default() });
    let values = explained(&text, "build,n\n1.100.204,1.125\n1.101.310,2\n").unwrap().0;
    assert_eq!(values[0], r#"{"build":"1.100.204","n":1.125}"#);
}

#[test]
fn number_that_may_be_a_list_has_a_notice() {
    let notice = "in column \"ids\", a cell like 100,200,300 is read as the number 100200300 (for a list, use --text-column NAME)";
    assert_eq!(explained(&plain(), "ids,n\n\"100,200,300\",1\n\"101,102\",2\n").unwrap().1, [notice]);
}

#[test]
fn dotted_date_has_a_notice_unless_a_cell_or_an_option_gives_the_order() {
    let dates = stored(avro_field(r#"{"type":"int","logicalType":"date"}"#));
    let notice =
        "in column \"a\", a date like 01.02.2024 is read with the day first (otherwise use --date-order mdy)";
    assert_eq!(explained(&dates, "a\n03.04.2024\n").unwrap().1, [notice]);
    assert_eq!(explained(&dates, "a\n03.04.2024\n13.04.2024\n").unwrap().1, [""; 0]);
    let declared = ImportOptions { date_order: Some(DateOrder::DayFirst), ..dates };
    assert_eq!(explained(&declared, "a\n03.04.2024\n").unwrap().1, [""; 0]);
}
