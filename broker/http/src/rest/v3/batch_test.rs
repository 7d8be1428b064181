//! Tests which batches are rejected before any record is written.

use super::*;

async fn ids(body: &str) -> Result<Vec<String>, u32> {
    let entries = parse(&Bytes::from(body.to_owned())).await.map_err(|error| error.error_code)?;
    Ok(entries.into_iter().map(|entry| entry.id).collect())
}

fn batch(count: usize) -> String {
    let entries: Vec<String> = (0..count).map(|id| format!(r#"{{"id":"{id}"}}"#)).collect();
    format!(r#"{{"entries":[{}]}}"#, entries.join(","))
}

#[tokio::test]
async fn batch_has_at_least_one_entry_and_at_most_the_limit() {
    assert_eq!(ids(&batch(2)).await, Ok(vec!["0".to_owned(), "1".to_owned()]));
    assert_eq!(ids(&batch(ENTRIES_MAX)).await.map(|ids| ids.len()), Ok(ENTRIES_MAX));
    for body in ["", " null", "{}", r#"{"entries":null}"#, &batch(0), &batch(ENTRIES_MAX + 1)] {
        assert_eq!(ids(body).await, Err(42208), "{body}");
    }
}

#[tokio::test]
async fn one_invalid_entry_rejects_the_batch() {
    let long_id = format!(r#"{{"id":"{}"}}"#, "a".repeat(ID_BYTES_MAX + 1));
    for (entry, code) in [
        ("null", 42208),
        ("{}", 42208),
        (r#"{"id":1}"#, 42208),
        (r#"{"id":""}"#, 42208),
        (r#"{"id":"a b"}"#, 42208),
        (r#"{"id":"first"}"#, 42208),
        (&long_id, 42208),
        (r#"{"id":"a","other":1}"#, 422),
        (r#"{"id":"a","value":{"type":"XML"}}"#, 400),
        ("[]", 400),
        (r#"{"id":"a""#, 400),
    ] {
        assert_eq!(ids(&format!(r#"{{"entries":[{{"id":"first"}},{entry}]}}"#)).await, Err(code), "{entry}");
    }
}
