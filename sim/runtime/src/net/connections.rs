//! All connections of a world, by ID.
//!
//! IDs ascend and are never reused, and each segment looks up its connection about a dozen times. So
//! connections are stored in a deque that starts at the oldest remaining one.

use super::connection::Connection;
use std::collections::VecDeque;
use std::ops::Index;

/// The open connections of the network.
pub(super) struct Connections {
    /// Connections by ID, starting at `first`. A removed connection leaves `None`; the front slot is always
    /// occupied.
    slots: VecDeque<Option<Box<Connection>>>,
    first: u64,
    count: usize,
}

impl Connections {
    /// Creates an empty table.
    pub(super) fn new() -> Connections {
        Connections { slots: VecDeque::new(), first: 1, count: 0 }
    }

    /// Adds a connection and returns its ID.
    pub(super) fn insert(&mut self, connection: Connection) -> u64 {
        self.slots.push_back(Some(Box::new(connection)));
        self.count += 1;
        self.first + self.slots.len() as u64 - 1
    }

    pub(super) fn get(&self, id: u64) -> Option<&Connection> {
        self.slots.get(self.slot_index(id)?)?.as_deref()
    }

    pub(super) fn get_mut(&mut self, id: u64) -> Option<&mut Connection> {
        let index = self.slot_index(id)?;
        self.slots.get_mut(index)?.as_deref_mut()
    }

    /// Removes a finished connection.
    pub(super) fn remove(&mut self, id: u64) {
        let Some(index) = self.slot_index(id) else { return };
        if self.slots.get_mut(index).is_some_and(|connection| connection.take().is_some()) {
            self.count -= 1;
        }
        while self.slots.front().is_some_and(Option::is_none) {
            self.slots.pop_front();
            self.first += 1;
        }
    }

    /// Removes all connections and returns them for the caller to drop.
    pub(super) fn clear(&mut self) -> Connections {
        let next = self.first + self.slots.len() as u64;
        std::mem::replace(self, Connections { first: next, ..Connections::new() })
    }

    /// All connections, in ID order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (u64, &Connection)> {
        (self.first..).zip(&self.slots).filter_map(|(id, connection)| Some((id, connection.as_deref()?)))
    }

    /// The number of connections.
    pub(super) fn len(&self) -> usize {
        self.count
    }

    fn slot_index(&self, id: u64) -> Option<usize> {
        id.checked_sub(self.first).map(|index| index as usize)
    }
}

impl Index<u64> for Connections {
    type Output = Connection;

    fn index(&self, id: u64) -> &Connection {
        self.get(id).expect("the connection should still exist")
    }
}
