//! Tests when the progress of a recovery is logged.

use super::*;

#[test]
fn progress_is_logged_every_five_seconds_and_once_at_the_end() {
    let at = |seconds| Instant::default() + Duration::from_secs(seconds);
    let mut progress = RecoveryProgress::start(5, at(0));
    let updates = [(4, 1), (3, 5), (2, 9), (2, 20), (0, 21), (0, 60)];
    let due = updates.map(|(remaining, seconds)| progress.is_message_due(remaining, at(seconds)));
    assert_eq!(due, [false, true, false, false, true, false]);
}
