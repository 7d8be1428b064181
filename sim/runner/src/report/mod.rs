//! Shows a run to an engineer: as an HTML page, as a text trace, or as its difference from another run.
//!
//! ```text
//! trace lines ─▶ Recording ─▶ clues in the violation's text ─▶ causes ─▶ html, text
//!             └▶ diff
//! ```

mod causes;
mod clues;
pub(crate) mod diff;
mod explain;
pub(crate) mod html;
mod recording;
pub(crate) mod text;

pub(crate) use recording::Recording;

/// In place of an invariant's ID, it marks a finding about a user's application, or its failure. The first
/// line of such a violation is its summary.
pub(crate) const APPLICATION: &str = "application";

#[cfg(test)]
#[path = "report_test.rs"]
mod tests;
