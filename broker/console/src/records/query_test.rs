//! Tests of the parameters of a search.

use super::*;

const OFFSETS: Offsets = Offsets { log_start: 10, last_stable: 80, high_watermark: 100, at_time: Some(30) };

fn selection(query: &str) -> Result<Selection, String> {
    let uri = format!("/?{query}").parse().unwrap();
    axum::extract::Query::<Parameters>::try_from_uri(&uri).unwrap().0.selection()
}

#[test]
fn parameters_select_offsets_within_the_log() {
    for (query, expected) in [
        ("", 10..80),
        ("isolation=read_uncommitted", 10..100),
        ("from=offset&at=3", 10..80),
        ("from=offset&at=50", 50..80),
        ("from=time&at=5", 30..80),
        ("cursor=0-40.1-7", 10..40),
        ("cursor=0", 10..80),
        ("from=time&at=5&cursor=0-40", 40..80),
        ("from=time&at=5&cursor=0", 30..80),
        ("after=0-70", 70..80),
        ("after=0", 80..80),
        ("after=1-70", 10..80),
    ] {
        assert_eq!(selection(query).unwrap().span(0, &OFFSETS).offsets, expected, "{query}");
    }
    let after_last_record = Offsets { at_time: None, ..OFFSETS };
    assert!(selection("from=time&at=5").unwrap().span(0, &after_last_record).offsets.is_empty());
}

#[test]
fn partitions_are_listed_and_must_exist() {
    assert_eq!(selection("partitions=5,+0-2,1").unwrap().partitions(6), Ok(vec![0, 1, 2, 5]));
    assert_eq!(selection("cursor=1-4.2").unwrap().partitions(6), Ok(vec![1, 2]));
    assert!(selection("partitions=0-2147483647").unwrap().partitions(6).is_err());
}

#[test]
fn invalid_parameters_are_rejected() {
    let queries = "from=offset from=offset&at=-1 from=time&at=noon from=x limit=0 limit=501 partitions=3-1 \
                   partitions=-1 isolation=x cursor=a after=0-";
    for query in queries.split(' ') {
        assert!(selection(query).is_err(), "{query}");
    }
}

#[test]
fn time_without_a_zone_is_utc() {
    for text in [
        "86400000",
        "1970-01-02",
        "1970-01-02 00:00",
        "1970-01-02 00:00:00.000 UTC",
        "1970-01-02T01:00:00+01:00",
    ] {
        assert_eq!(parse_time(text), Some(86_400_000), "{text}");
    }
}

#[test]
fn cursor_keeps_offsets_that_javascript_would_round() {
    let text = "0-9007199254740993.1.12-0";
    assert_eq!(text.parse::<Cursor>().unwrap().to_string(), text);
}
