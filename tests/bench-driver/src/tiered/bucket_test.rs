//! Tests the objects and the counts of the bucket in memory.

use super::*;

#[test]
fn range_spans_the_parts_of_a_completed_upload_and_each_get_counts() {
    let mut state = State::default();
    let mut call = |line: &str, range: &str, body: &'static str| {
        let response = state.respond(line, Some(&range.to_string()), Bytes::from(body));
        format!("{} {}", &response.status[..3], String::from_utf8(response.body.concat()).unwrap())
    };
    call("PUT /bench/a.log?partNumber=2&uploadId=0", "", "4567");
    call("PUT /bench/a.log?partNumber=1&uploadId=0", "", "0123");
    assert!(call("GET /bench/a.log", "bytes=0-1", "").starts_with("404"));
    call("POST /bench/a.log?uploadId=0", "", "");
    assert_eq!(call("GET /bench/a.log", "bytes=3-5", ""), "206 345");
    assert_eq!(call("GET /bench/a.log", "bytes=6-99", ""), "206 67");
    assert_eq!(call("GET /bench/a.log", "bytes=8-9", ""), "416 ");
    assert!(call("GET /bench/a.indexes", "bytes=0-1", "").starts_with("404"));
    assert_eq!((state.gets, state.log_gets, state.put_bytes), (5, 4, 8));
}
