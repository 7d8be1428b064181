//! Validation of topic names.

use crate::decision::{ApiError, Reason};

/// The topic that the metadata quorum replicates. It is in no image and can't be created.
pub const METADATA_TOPIC: &str = "__cluster_metadata";

/// Maximum name length. The name, a partition index and a suffix must fit into a file name.
const LENGTH_MAX: usize = 249;

/// Checks that a name is legal, with Kafka's rules. It does not check for collisions.
pub fn check_topic_name(name: &str) -> Result<(), ApiError> {
    let legal = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'_' | b'-');
    let why = if name.is_empty() {
        "the empty string is not allowed".to_owned()
    } else if name == "." || name == ".." {
        format!("'{name}' is not allowed")
    } else if name.encode_utf16().count() > LENGTH_MAX {
        format!("the length of '{name}' is longer than the max allowed length {LENGTH_MAX}")
    } else if !name.bytes().all(legal) {
        format!("'{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'")
    } else {
        return Ok(());
    };
    Err(ApiError::new(Reason::InvalidTopic, format!("Topic name is invalid: {why}")))
}

/// The name as it appears in metric names, where `.` and `_` are equivalent. Topics must not collide in this
/// form. Returns `None` if the name contains neither character.
pub(crate) fn folded(name: &str) -> Option<String> {
    name.contains(['.', '_']).then(|| name.replace('.', "_"))
}
