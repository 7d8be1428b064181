//! Whether a schema is new or already stored, which decides how strictly it is checked.

/// Where a schema's text comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Origin {
    /// A client submits it as a new version.
    New,
    /// A registry has accepted it before, possibly with fewer checks. Every dependency is stored.
    Stored,
}
