//! Builds ordered maps and sets with less generated code than `collect`.
//!
//! `collect` into a `BTreeMap` or a `BTreeSet` sorts the items first, and the compiler emits that sort again
//! for nearly every call. Commands, pages and admin requests insert the items instead. Use `collect` for a
//! large collection that is kept: it is faster, and fills the tree's nodes.

/// An alternative to [`Iterator::collect`].
pub trait CollectByInsert: Iterator + Sized {
    /// Inserts the items into an empty collection. As with `collect`, a map keeps the last value of a key.
    fn collect_by_insert<C: Default + Extend<Self::Item>>(self) -> C {
        let mut collection = C::default();
        collection.extend(self);
        collection
    }
}

impl<I: Iterator> CollectByInsert for I {}
