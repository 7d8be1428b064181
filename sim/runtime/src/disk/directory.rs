//! A simulated directory: its live entries, its durable entries, and the changes between them.

use std::collections::BTreeMap;

/// Identifies a file or directory independently of its name.
pub(super) type Inode = u64;

/// Directory entries.
pub(super) type Names = BTreeMap<String, Inode>;

/// A directory's contents.
#[derive(Default)]
pub(super) struct DirNode {
    /// The entries that readers see.
    pub(super) live: Names,
    /// The entries guaranteed to be on the device.
    pub(super) durable: Names,
    /// Changes on top of `durable` that lead to `live`, in order.
    pub(super) pending: Vec<PendingName>,
    next: u64,
}

/// A change of names that a crash may undo.
pub(super) struct PendingName {
    number: u64,
    pub(super) change: NameChange,
}

/// A change to a directory's entries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum NameChange {
    /// Creates or replaces an entry.
    Link { name: String, inode: Inode },
    /// Removes an entry.
    Unlink { name: String, inode: Inode },
    /// Renames an entry atomically.
    Rename { from: String, to: String, inode: Inode },
}

impl DirNode {
    pub(super) fn change(&mut self, change: NameChange) {
        apply(&mut self.live, &change);
        self.pending.push(PendingName { number: self.next, change });
        self.next += 1;
    }

    /// The next change's sequence number. An fsync that starts now covers all lower numbers.
    pub(super) fn next_change(&self) -> u64 {
        self.next
    }

    /// Completes an fsync that started when `next_change` was `below`. Returns the number of durable entries
    /// that were removed or replaced.
    pub(super) fn synced(&mut self, below: u64) -> usize {
        let durable = &mut self.durable;
        let mut unlinked = 0;
        self.pending.retain(|pending| {
            if pending.number < below {
                let [_, name] = pending.change.names();
                unlinked += usize::from(durable.contains_key(name));
                apply(durable, &pending.change);
            }
            pending.number >= below
        });
        unlinked
    }

    /// Every inode that an entry refers to now, or may refer to after a crash.
    pub(super) fn reachable(&self) -> impl Iterator<Item = Inode> {
        let pending = self.pending.iter().map(|pending| match &pending.change {
            NameChange::Link { inode, .. } | NameChange::Unlink { inode, .. } => *inode,
            NameChange::Rename { inode, .. } => *inode,
        });
        self.live.values().chain(self.durable.values()).copied().chain(pending)
    }
}

impl NameChange {
    /// The names that it touches.
    pub(super) fn names(&self) -> [&String; 2] {
        match self {
            NameChange::Link { name, .. } | NameChange::Unlink { name, .. } => [name, name],
            NameChange::Rename { from, to, .. } => [from, to],
        }
    }
}

/// Applies one change.
pub(super) fn apply(names: &mut Names, change: &NameChange) {
    match change {
        NameChange::Link { name, inode } => {
            names.insert(name.clone(), *inode);
        }
        NameChange::Unlink { name, inode } => {
            let removed = names.remove(name);
            assert_eq!(removed, Some(*inode), "changes to one name are applied in order");
        }
        NameChange::Rename { from, to, inode } => {
            names.remove(from);
            names.insert(to.clone(), *inode);
        }
    }
}
