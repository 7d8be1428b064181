//! Deprecated aliases for names that release c6f19e4 exported. The documentation hides them.

#[deprecated = "renamed to `timeline`"]
pub use crate::timeline as story;
