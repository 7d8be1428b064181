//! An offset for each of several partitions, as text in a URL: `0-12.1-7.2`.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

/// A partition has no offset if its leader could not be reached.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Cursor(pub BTreeMap<i32, Option<i64>>);

impl FromStr for Cursor {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Cursor, Self::Err> {
        let entry = |entry: &str| match entry.split_once('-') {
            Some((partition, offset)) => Ok((partition.parse()?, Some(offset.parse()?))),
            None => Ok((entry.parse()?, None)),
        };
        text.split('.').map(entry).collect::<Result<_, _>>().map(Cursor)
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (partition, offset)) in self.0.iter().enumerate() {
            write!(f, "{}{partition}", if index == 0 { "" } else { "." })?;
            offset.iter().try_for_each(|offset| write!(f, "-{offset}"))?;
        }
        Ok(())
    }
}
