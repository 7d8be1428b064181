//! `/topics/{topic}/records`: records as files in JSON, JSON Lines or CSV, and as server-sent events.

mod encoder;
mod export;
mod follow;
mod import;
mod query;
mod selection;

pub use selection::{ReadLimit, ReadPermit};

use super::media::{CSV, EVENT_STREAM, JSON_LINES, TSV};
use super::producers::Producers;
use crate::response::JSON;
use crate::routes::{RouteSet, Routes};

const PATH: &str = "/topics/{topic}/records";
const TAG: &str = "Records";

pub(super) fn routes(producers: &Producers) -> RouteSet {
    let mut writes = Routes::new(TAG, producers.clone());
    writes
        .post(PATH, "Write a file's records, converted to the topic's schema", import::import)
        .query("format", "json, jsonl or csv, instead of Content-Type")
        .query("key", "The field or column that is also the key")
        .query("partition", "The partition of all records")
        .query("envelope", "JSON: whether each element is an object with value and metadata")
        .query("ignore-partitions", "Whether the key selects the partition of an exported record")
        .query("ignore-timestamps", "Whether an exported record gets the current time")
        .query("delimiter", "CSV: one character, or comma, semicolon or tab")
        .query("decimal", "CSV: point or comma")
        .query("header-line", "CSV: the line of the header, from 1")
        .query("text-column", "CSV: the columns that are text, separated by commas")
        .query("date-order", "CSV: dmy, mdy or ymd")
        .query("time-zone", "CSV: the zone of timestamps without one, as UTC or an offset")
        .query("columns", "CSV: the names of the columns of a file without a header, separated by commas")
        .query("skip-column", "CSV: the columns to leave out, separated by commas")
        .query("allow-short-rows", "CSV: whether the cells that a row omits at its end count as empty")
        .query("null-marker", "CSV: the text of a cell that counts as empty")
        .query("numeric-dates", "Whether digits in a date or time field are the number that Avro stores")
        .query("encoding", "The encoding of the text, instead of the charset of Content-Type")
        .consumes(&[JSON, JSON_LINES, CSV, TSV])
        .example(r#"[{"id": 1, "item": "tea"}, {"id": 2, "item": "rice"}]"#)
        .produces(&[JSON]);
    let mut reads = Routes::new(TAG, selection::ReadLimit::new());
    reads
        .get(PATH, "Read a range of records, or follow the topic", export::export)
        .query("format", "json, jsonl, csv or sse, instead of Accept")
        .query("partition", "The partitions, separated by commas")
        .query("offset", "The start: earliest, latest, an offset, or -N for the last N offsets")
        .query("since", "The start as a time: RFC 3339 or milliseconds")
        .query("end-offset", "The offset before which the range ends")
        .query("until", "The end as a time: RFC 3339 or milliseconds")
        .query("limit", "The maximum number of records")
        .query("isolation", "read_committed or read_uncommitted")
        .query("metadata", "all, none, or some of partition, offset, timestamp, key and headers")
        .query("columns", "CSV: the fields to write, separated by commas")
        .query("bom", "CSV: whether to begin with a byte order mark, which Excel needs")
        .query("plain", "CSV: whether to write text unchanged, without an apostrophe for spreadsheets")
        .produces(&[JSON, JSON_LINES, CSV, EVENT_STREAM]);
    writes.finish().merge(reads.finish())
}
