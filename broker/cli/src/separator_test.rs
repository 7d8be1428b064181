//! Escapes in a key separator, and backslashes that are not escapes.

use super::*;

#[test]
fn escapes_become_bytes_and_other_backslashes_stay() {
    for (text, bytes) in [
        (r"\t", &b"\t"[..]),
        ("\t", b"\t"),
        (r"-\x1f\xFF\0-", b"-\x1f\xff\0-"),
        (r"\u00a7", "§".as_bytes()),
        (r"\\t", br"\t"),
        (r"\", br"\"),
        (r"\|\x1\é", r"\|\x1\é".as_bytes()),
    ] {
        assert_eq!(Separator::parse(text), Ok(Separator(bytes.to_vec())), "{text}");
    }
}
