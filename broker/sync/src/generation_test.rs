//! Tests when a generation ends, and which generations are equal.

use super::{Generation, Generations};

#[test]
fn generation_ends_when_its_owner_advances_or_is_dropped() {
    let mut owner = Generations::default();
    let first = owner.current();
    assert!(first.is_current());
    owner.advance();
    let second = owner.current();
    assert_eq!((first.is_current(), second.is_current(), second.number()), (false, true, 1));
    drop(owner);
    assert!(!second.is_current());
    assert!(!Generation::default().is_current());
}

#[test]
fn equal_generations_have_the_same_owner_and_number() {
    let (mut owner, other) = (Generations::default(), Generations::default());
    let first = owner.current();
    assert_eq!(first, owner.current());
    assert_ne!(first, other.current());
    assert_ne!(first, Generation::default());
    owner.advance();
    assert_ne!(first, owner.current());
}
