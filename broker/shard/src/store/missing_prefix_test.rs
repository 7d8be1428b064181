//! Tests of the checkpoint of a log that may have lost its prefix, and of confirming the loss.

use super::*;

#[test]
fn the_old_start_is_kept_until_the_log_moves_or_is_accepted() {
    assert!(MissingPrefix::suspect(Offset(10), Offset(10)).is_none());
    let mut lost = MissingPrefix::suspect(Offset(0), Offset(10)).unwrap();
    assert_eq!([10, 11].map(|ours| lost.start_to_checkpoint(Offset(ours))), [Some(Offset(0)), None]);
    lost.accept();
    assert_eq!(lost.start_to_checkpoint(Offset(10)), None);
    assert!(lost.is_confirmed(Offset(10), Offset(0)), "another leader may still have it all");
}

#[test]
fn loss_is_confirmed_only_if_the_leader_starts_earlier() {
    let lost = MissingPrefix::suspect(Offset(0), Offset(10)).unwrap();
    assert!(lost.is_confirmed(Offset(10), Offset(5)));
    assert!(!lost.is_confirmed(Offset(5), Offset(5)));
    assert!(!lost.is_confirmed(Offset(20), Offset(10)));
}

#[test]
fn leader_lets_no_follower_delete_what_it_may_have_lost() {
    let mut lost = MissingPrefix::suspect(Offset(2), Offset(10)).unwrap();
    assert_eq!(lost.compare_follower(Offset(10), Offset(10), false), Offset(10));
    assert!(!lost.is_confirmed_by_follower(Offset(10)));
    let reported = [5, 10, 0].map(|theirs| lost.compare_follower(Offset(10), Offset(theirs), true).0);
    assert_eq!(reported, [5, 10, 2]);
    lost.delete_below(Offset(7));
    assert_eq!(lost.compare_follower(Offset(10), Offset(5), true), Offset(7));
    assert!(lost.is_confirmed_by_follower(Offset(10)));
    assert_eq!(lost.compare_follower(Offset(11), Offset(5), true), Offset(11));
    assert!(!lost.is_confirmed_by_follower(Offset(11)));
}

#[test]
fn in_sync_follower_with_the_same_start_shows_a_deletion() {
    let mut lost = MissingPrefix::suspect(Offset(0), Offset(10)).unwrap();
    assert_eq!([10, 5].map(|theirs| lost.compare_follower(Offset(10), Offset(theirs), true).0), [10, 10]);
    assert!(!lost.is_confirmed_by_follower(Offset(10)));
}
