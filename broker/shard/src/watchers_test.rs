//! Tests for the watchers of fetch sessions.

use super::*;

#[test]
fn watcher_notifies_once_when_the_offset_changes() {
    let (sender, mut changes) = mpsc::unbounded_channel();
    let subscription = Subscription::new(7, sender);
    let mut watchers = Watchers::default();
    watchers.add(subscription.watcher(), Offset(5));
    watchers.update(Offset(5));
    assert!(changes.try_recv().is_err());
    watchers.update(Offset(6));
    watchers.update(Offset(7));
    assert_eq!(changes.try_recv(), Ok(7));
    assert!(changes.try_recv().is_err());
}

#[test]
fn removed_partition_notifies_its_watchers() {
    let (sender, mut changes) = mpsc::unbounded_channel();
    let subscription = Subscription::new(7, sender);
    Watchers::default().add(subscription.watcher(), Offset(5));
    assert_eq!(changes.try_recv(), Ok(7));
}

#[test]
fn cancelled_watchers_of_an_idle_partition_do_not_accumulate() {
    let (sender, mut changes) = mpsc::unbounded_channel();
    let mut watchers = Watchers::default();
    for id in 0..1000 {
        let subscription = Subscription::new(id, sender.clone());
        watchers.add(subscription.watcher(), Offset(5));
    }
    assert!(watchers.list.len() <= 2);
    watchers.notify();
    assert!(changes.try_recv().is_err());
}
