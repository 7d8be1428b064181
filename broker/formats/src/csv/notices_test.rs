//! Tests that a format which a column's cells do not prove changes no value.

use crate::fixture::{avro_field, explained, stored};
use crate::{DateOrder, Decimal, ImportOptions};

fn plain() -> ImportOptions {
    stored(ImportOptions::default())
}

#[test]
fn column_whose_cells_prove_no_reading_stays_text() {
    for (file, cell) in [
        ("a\tslots\n1.125\t1,2\n120\t3\n", "1.125"),
        ("a;price\n1.200;2,50\n750;3\n", "1.200"),
        ("a;b\n1,125;0,5\n", "1,125"),
        ("a,price\n\"1,234\",1.50\n", "1,234"),
        ("a,price\n1.125,\"1.200,50\"\n2,3\n", "1.125"),
        ("a|b\n1,125|1,100,204\n2|5\n", "1,125"),
        ("a\tn\n1,2\t1\n3\t2\n", "1,2"),
        ("a,n\n\"1,2\",1\n", "1,2"),
        ("a;n\n1.100.204;1\n", "1.100.204"),
        ("a,n\n\"100,200,300\",1\n\"101,102\",2\n", "100,200,300"),
    ] {
        let (values, notices) = explained(&plain(), file).expect(file);
        assert!(values[0].starts_with(&format!(r#"{{"a":"{cell}","#)), "{file}: {values:?}");
        assert!(notices[0].contains("\"a\"") && notices[0].ends_with("--decimal comma)"), "{notices:?}");
    }
}

#[test]
fn cells_or_an_option_that_prove_the_separator_give_no_notice() {
    let declared = stored(ImportOptions { decimal: Some(Decimal::Comma), ..ImportOptions::default() });
    for (options, file) in [
        (plain(), "a,b\n1.125,\"1,234\"\n0.5,\"1,234,567\"\n"),
        (plain(), "a;b\n1.200;1\n2,5;2\n"),
        (plain(), "a,b\n1.125,x\n2,y\n"),
        (plain(), "a\tb\n1,2\t3.645.000\n1,05\t1.100.204\n"),
        (declared, "a;b\n1.125;1.100.204\n"),
    ] {
        assert_eq!(explained(&options, file).unwrap().1, [""; 0], "{file}");
    }
}

#[test]
fn one_notice_names_all_columns_that_stay_text() {
    let notice = "in columns \"a\", \"c\", the cells stay text, because their points or commas have several \
                  meanings (for numbers, use --decimal point or --decimal comma)";
    assert_eq!(explained(&plain(), "a;b;c\n1.125;1;1,125\n").unwrap().1, [notice]);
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
