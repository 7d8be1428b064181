//! Messages on standard error. They may quote a client or a broker, so every one is escaped.

/// Like `eprintln!`, but prints exactly one line, with control characters escaped.
macro_rules! eprintln_escaped {
    ($($argument:tt)*) => {
        eprintln!("{}", model::text::escape(&format!($($argument)*)))
    };
}

pub(crate) use eprintln_escaped;
