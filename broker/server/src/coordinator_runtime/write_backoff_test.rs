//! Tests for the write backoff.

use super::*;

#[test]
fn backoff_doubles_until_an_append_succeeds() {
    let (mut backoff, mut now) = (WriteBackoff::default(), Instant(7));
    let mut fail = |backoff: &mut WriteBackoff| {
        backoff.on_failure(now);
        let length = backoff.ends_at().since(now);
        now = backoff.ends_at();
        length.as_millis()
    };
    assert_eq!([(); 8].map(|()| fail(&mut backoff)), [100, 200, 400, 800, 1600, 3200, 5000, 5000]);
    backoff.on_success();
    assert_eq!(fail(&mut backoff), 100);
}
