//! The names of subjects and contexts.
//!
//! A context is a namespace with its own ids. `:.test:orders` is the subject `orders` in the context `.test`,
//! and `:.test:` names the context itself. A subject without such a prefix is in the default context.

use crate::Error;
use crate::limits::MAX_SUBJECT_BYTES;

/// The context of a subject without a prefix.
pub const DEFAULT_CONTEXT: &str = ".";

/// The prefix that matches every context in a list.
pub const ALL_CONTEXTS: &str = ":*:";

/// Has no subjects. Its config and mode apply to each context that lacks its own.
pub(crate) const GLOBAL: &str = ":.__GLOBAL:";

/// Splits a subject into its context and the rest.
pub fn split(subject: &str) -> (&str, &str) {
    match subject.strip_prefix(':') {
        Some(rest) if rest.starts_with('.') => rest.split_once(':').unwrap_or((rest, "")),
        _ => (DEFAULT_CONTEXT, subject),
    }
}

/// The subject `name` in `context`.
pub fn join(context: &str, name: &str) -> String {
    if context == DEFAULT_CONTEXT { name.to_owned() } else { format!(":{context}:{name}") }
}

/// The one spelling under which the registry stores a subject. Normalizing it again does not change it.
pub fn normalize(mut subject: &str) -> String {
    while let Some(rest) = subject.strip_prefix(":.:") {
        subject = rest;
    }
    let (context, name) = split(subject);
    join(context, name)
}

pub(crate) fn context_of(subject: &str) -> &str {
    split(subject).0
}

/// Whether the name stands for a whole context. The empty name stands for the default context.
pub(crate) fn is_context(subject: &str) -> bool {
    split(subject).1.is_empty()
}

/// The subject that a reference or an alias in `parent` means: one without a context is in the parent's.
pub(crate) fn relative_to(parent: &str, subject: &str) -> String {
    let subject = normalize(subject);
    if context_of(&subject) == DEFAULT_CONTEXT { join(context_of(parent), &subject) } else { subject }
}

/// Whether `scope` is the subject or its context. The empty scope and the global context cover all subjects.
pub(crate) fn covers(scope: &str, subject: &str) -> bool {
    scope == subject
        || scope.is_empty()
        || scope == GLOBAL
        || (is_context(scope) && context_of(scope) == context_of(subject))
}

/// Fails unless the name may have a config and a mode.
pub(crate) fn validate_scope(subject: &str) -> Result<(), Error> {
    let is_valid = subject.len() <= MAX_SUBJECT_BYTES
        && !subject.contains(char::is_control)
        && !subject.starts_with(ALL_CONTEXTS)
        && !matches!(split(subject).1, "__GLOBAL" | "__EMPTY");
    if is_valid { Ok(()) } else { Err(invalid(subject)) }
}

/// Fails unless the name may have versions.
pub(crate) fn validate(subject: &str) -> Result<(), Error> {
    if is_context(subject) || subject.starts_with(GLOBAL) {
        return Err(invalid(subject));
    }
    validate_scope(subject)
}

fn invalid(subject: &str) -> Error {
    Error::InvalidSubject(subject.chars().take(MAX_SUBJECT_BYTES).collect())
}
