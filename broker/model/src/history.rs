//! The identity of a history: a metadata log, or the line of owners of an object store.
//!
//! An empty directory or an equal cluster ID does not show that two nodes have the same past, because volumes
//! fail to mount and operators copy clusters. So a history gets a random identity when it begins. A copy
//! keeps that identity, and falls behind in the generation.

use crate::Uuid;
use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;

/// A point in a history. Its text form is `ID:GENERATION`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct History {
    /// Drawn when the history begins, and never changed.
    pub id: Uuid,
    /// Only grows within a history.
    pub generation: u64,
}

/// Where one [`History`] is, compared with another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Descent {
    /// The same identity and generation.
    Same,
    /// The same identity and an earlier generation, as in an old copy.
    Behind,
    /// The same identity and a later generation.
    Ahead,
    /// Another identity, so the generations say nothing.
    Other,
}

impl History {
    /// A new history from 128 random bits. Operators type its ID, so that does not start with `-`.
    pub fn begin(high: u64, low: u64) -> History {
        History { id: Uuid::without_leading_dash(high, low), generation: 0 }
    }

    /// The same history, one generation later.
    #[must_use]
    pub fn next(self) -> History {
        History { generation: self.generation.saturating_add(1), ..self }
    }

    /// Where `self` is, compared with `other`.
    pub fn compare(self, other: History) -> Descent {
        match self.generation.cmp(&other.generation) {
            _ if self.id != other.id => Descent::Other,
            Ordering::Less => Descent::Behind,
            Ordering::Equal => Descent::Same,
            Ordering::Greater => Descent::Ahead,
        }
    }
}

impl fmt::Display for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.id, self.generation)
    }
}

/// The text is not a [`History`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid history: expected ID:GENERATION")]
pub struct HistoryError;

impl FromStr for History {
    type Err = HistoryError;

    fn from_str(text: &str) -> Result<History, HistoryError> {
        let (id, generation) = text.split_once(':').ok_or(HistoryError)?;
        let (id, generation) = id.parse().ok().zip(generation.parse().ok()).ok_or(HistoryError)?;
        Ok(History { id, generation })
    }
}

#[cfg(test)]
#[path = "history_test.rs"]
mod tests;
