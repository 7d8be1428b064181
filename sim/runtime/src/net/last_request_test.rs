//! Tests of [`LastRequest`].

use super::*;

#[test]
fn api_key_is_found_however_the_writes_are_split() {
    let requests = [0, 0, 0, 5, 0, 18, 9, 9, 9, 0, 0, 0, 4, 0, 24, 9, 9];
    for bytes in 1..=requests.len() {
        let mut last = LastRequest::default();
        requests.chunks(bytes).for_each(|chunk| last.written(chunk));
        assert_eq!(last.api_key, Some(24), "writes of {bytes} bytes");
    }
}
