//! Compares a live state with a replayed one, and describes the first difference.

use std::fmt::Debug;

/// Fails with the first line in which the debug outputs differ, after the lines that enclose it.
pub fn compare<T: Debug + PartialEq>(live: &T, replayed: &T) -> Result<(), String> {
    if live == replayed { Ok(()) } else { Err(describe(&format!("{live:#?}"), &format!("{replayed:#?}"))) }
}

fn describe(live: &str, replayed: &str) -> String {
    let mut path = Vec::new();
    for (live, replayed) in live.lines().map(str::trim).zip(replayed.lines().map(str::trim)) {
        if live != replayed {
            let (path, [live, replayed]) =
                (path.join(" "), [live, replayed].map(|it| it.trim_end_matches(',')));
            return format!("in `{path}`, the live state has `{live}` and the replay has `{replayed}`");
        }
        if live.starts_with(['}', ']', ')']) {
            path.pop();
        }
        if live.ends_with(['{', '[', '(']) {
            path.push(live);
        }
    }
    "the states differ in a field that the debug output hides".to_owned()
}

#[cfg(test)]
#[path = "state_diff_test.rs"]
mod tests;
