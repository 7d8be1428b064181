//! Tests of the checkpoint of a log that may have lost its prefix, and of confirming the loss.

use super::*;

#[test]
fn the_old_start_is_kept_until_the_log_moves_or_leads() {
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
