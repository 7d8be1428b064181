//! Tests files without a header, and headers that look like records.

use crate::Format::Csv;
use crate::ImportOptions;
use crate::fixture::{assert_rejected, avro_field, explained, import, spell, stored};

fn plain() -> ImportOptions {
    stored(ImportOptions::default())
}

#[test]
fn first_row_that_is_like_the_others_is_an_error_that_names_the_options() {
    for (file, cell) in [
        ("2024-01-31,tea,12\n2024-02-01,rice,7\n", "2024-01-31"),
        ("31.01.2024 13:45;tea\r\n01.02.2024 09:00;rice\r\n", "31.01.2024 13:45"),
        ("\"Jan 31, 2024\",tea\n\"Feb 1, 2024\",rice\n", "Jan 31, 2024"),
        ("2024-01-31T10:00:00Z\n2024-01-31T11:00:00Z\n", "2024-01-31T10:00:00Z"),
        ("2024-01-31,tea,12\n", "2024-01-31"),
        ("alice,30,Oslo\nbob,25,Lima\n", "30"),
        ("alice\t30\tNA\nbob\t\t1.5\ncarol\t41\t2.5\n", "30"),
        ("\"alice\",\"30\"\n\"bob\",\"25\"\n", "30"),
        ("'alice','30'\n'bob','25'\n", "'30'"),
        ("alice,1990\nbob,1985\n", "1990"),
        ("alice,30,170\nbob,25,182\n", "30"),
        ("a,0,0,1\nb,1,0,0\n", "0"),
        ("alice,true\nbob,FALSE\n", "true"),
        ("tea,$5.00\nrice,$12.50\n", "$5.00"),
        ("10.0.0.1,up\n10.0.0.2,down\n", "10.0.0.1"),
        ("Ann,ann@example.com\nBob,bob@example.com\n", "ann@example.com"),
        ("ORD-1001,tea\nORD-1002,rice\n", "ORD-1001"),
        ("low,high,small,ok\nlow,high,big,ok\n", "low"),
        ("2024-01-31,unknown\n2024-02-01,7\n", "2024-01-31"),
        ("Ada Berg,\"12 High Street, Leeds\"\nBo Lind,\"7 Mill Lane, York\"\n", "12 High Street, Leeds"),
        ("People\n\nalice,30,Oslo\nbob,25,Lima\n", "30"),
    ] {
        let message = explained(&plain(), file).expect_err(file);
        let end = format!("such as {cell:?} (use --columns A,B or --header-line N)");
        assert!(message.ends_with(&end), "{file}: {message}");
    }
    let file = "alice,30\nbob,25\n";
    assert_rejected(Csv, &ImportOptions::default(), file, "line 1, column 2: the first row must name");
    assert!(import(Csv, &ImportOptions::default(), file.as_bytes(), 1).0.is_err());
}

#[test]
fn options_say_whether_the_first_row_is_a_record() {
    let file = "alice,30\nbob,25\n";
    let named = ImportOptions { column_names: Some(vec!["name".to_owned(), "age".to_owned()]), ..plain() };
    let (values, notices) = explained(&named, file).unwrap();
    assert_eq!(values, [r#"{"name":"alice","age":30}"#, r#"{"name":"bob","age":25}"#]);
    assert_eq!((notices.len(), import(Csv, &named, file.as_bytes(), 9).1.header()), (0, None));
    for read in [
        ImportOptions { header_line: Some(1), ..ImportOptions::default() },
        ImportOptions { key_field: Some("alice".to_owned()), ..ImportOptions::default() },
    ] {
        let (values, notices) = explained(&stored(read), file).unwrap();
        assert_eq!((values, notices.len()), (vec![r#"{"alice":"bob","30":25}"#.to_owned()], 0));
    }
}

#[test]
fn first_row_is_the_header_only_if_its_cells_look_like_names() {
    for file in [
        "name,city\nann,oslo\n",
        "First Name,Shoe\nAnn,Boot\n",
        "City,Country\nOslo,Norway\n",
        "species,habitat\nRed fox,forest\n",
        "Realm,2019,2020\nNorway,5,6\n",
        "name,1,2,3\nAnn,4,5,6\n",
        "region,2024-01-31,2024-02-29\nNorth,5,6\n",
        "\"name\",\"10\"\n\"Ann\",5\n",
        ",0\n0,5\n1,7\n",
    ] {
        assert_eq!(explained(&plain(), file).expect(file).0.len(), file.lines().count() - 1);
    }
    for file in [
        "Ann,Oslo\nBob,Lima\n",
        "Ann,Oslo\n",
        "Ada Berg,\"High Street, Leeds\"\nBo Lind,\"Mill Lane, York\"\n",
        "tea,green\nrice,white\n",
        "ann,user\nbob,admin\n",
        "Boise,ID\nSalem,OR\n",
        "name,Ann\nteam name,Reds\n",
        "alice,1,2\nbob,5,3\n",
        "apple\npear\n",
    ] {
        let message = explained(&plain(), file).expect_err(file);
        assert!(message.ends_with("name of a column (use --columns A,B or --header-line N)"), "{message}");
    }
}

#[test]
fn header_that_the_rows_or_the_schema_prove_is_reported_without_a_notice() {
    for (options, file, line) in [
        (plain(), "name,age,2024\nAnn,30,8\n", r#"the header is line 1: "name", "age", "2024""#),
        (plain(), "sep=;\nday;item\n2024-01-31;tea\n", r#"the header is line 2: "day", "item""#),
        (plain(), "kafka.key,city\nAnn,Oslo\n", r#"the header is line 1: "kafka.key", "city""#),
        (stored(avro_field("\"string\"")), "A\nx\n", r#"the header is line 1: "A""#),
    ] {
        let importer = import(Csv, &options, file.as_bytes(), 1).1;
        assert_eq!(importer.notices(spell), [""; 0]);
        assert_eq!(importer.notices_with_header(spell), [line]);
    }
}
