//! A multiset, for the indexes over the members of a group.

use std::collections::BTreeMap;

/// A multiset. Invariant: no count is zero.
#[derive(Clone, Debug)]
pub(crate) struct Counts<K>(BTreeMap<K, usize>);

impl<K> Default for Counts<K> {
    fn default() -> Counts<K> {
        Counts(BTreeMap::new())
    }
}

impl<K: Ord + Clone> Counts<K> {
    pub(crate) fn get<Q: Ord + ?Sized>(&self, key: &Q) -> usize
    where
        K: std::borrow::Borrow<Q>,
    {
        self.0.get(key).copied().unwrap_or(0)
    }

    pub(crate) fn keys(&self) -> impl ExactSizeIterator<Item = &K> {
        self.0.keys()
    }

    pub(crate) fn change(&mut self, key: &K, add: bool) {
        match (self.0.get_mut(key), add) {
            (None, true) => drop(self.0.insert(key.clone(), 1)),
            (Some(count), true) => *count += 1,
            (Some(1), false) => drop(self.0.remove(key)),
            (Some(count), false) => *count -= 1,
            (None, false) => unreachable!("only a counted key is removed"),
        }
    }
}
