//! Tests for the write backoff.

use super::*;

#[test]
fn pauses_grow_until_something_is_taken() {
    let (mut pause, mut now) = (Pause::default(), Instant(7));
    let mut refused = |pause: &mut Pause| {
        pause.refused(now);
        let length = pause.over().since(now);
        now = pause.over();
        length.as_millis()
    };
    assert_eq!([(); 8].map(|()| refused(&mut pause)), [100, 200, 400, 800, 1600, 3200, 5000, 5000]);
    pause.taken();
    assert_eq!(refused(&mut pause), 100);
}
