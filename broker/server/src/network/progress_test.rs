//! How long a connection may go without progress, by its class and the state of its pool.

use super::*;
use sync::Pool;

#[test]
fn the_grace_period_shrinks_only_for_waiters_of_the_same_or_a_better_class() {
    let idle = Pool::new("pool", 100).usage();
    let waiting =
        Usage { waiting_since: Some(Duration::ZERO), first_class: Some(Class::Known as u8), ..idle };
    let at = |ms| Instant(0) + Duration::from_millis(ms);
    assert_eq!(grace(&idle, Class::New, at(1000)), GRACE_MAX);
    assert_eq!(grace(&waiting, Class::Known, at(100)), Duration::from_millis(200));
    assert_eq!(grace(&waiting, Class::New, at(1000)), GRACE_MIN);
    assert_eq!(grace(&waiting, Class::Proven, at(1000)), GRACE_MAX);
    assert_eq!(grace(&Usage { used: 101, ..idle }, Class::Known, at(0)), GRACE_MIN, "an overdrawn pool");
}
