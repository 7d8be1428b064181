//! Rewrites a source file so that it holds many mutants, of which an environment variable selects one.
//!
//! The body of each mutated function becomes a `match` with one arm for each mutant and one for the original
//! body. A function reads the variable once. This works for any edit that changes only function bodies.

use super::file::Mutant;
use proc_macro2::{Delimiter, TokenStream, TokenTree};
use std::collections::BTreeMap;
use std::ops::Range;

/// The environment variable that holds the id of the active mutant.
pub(super) const VARIABLE: &str = "TIDEMARK_MUTANT";

/// The function bodies that a mutant changes: the byte range of each in the original file, and its new text.
pub(super) type Bodies = Vec<(Range<usize>, String)>;

/// A file with switches.
pub(super) struct Switched {
    pub(super) text: String,
    arms: Vec<Arm>,
}

/// Where a mutated body is in the rewritten file, in bytes.
struct Arm {
    /// The caller's number for the mutant.
    mutant: usize,
    body: Range<usize>,
    /// The whole `match`.
    function: Range<usize>,
}

impl Switched {
    /// The mutants that can have caused a compiler error at this byte.
    pub(super) fn mutants_at(&self, byte: usize) -> Vec<usize> {
        match self.arms.iter().find(|arm| arm.body.contains(&byte)) {
            Some(arm) => vec![arm.mutant],
            None => {
                self.arms.iter().filter(|arm| arm.function.contains(&byte)).map(|arm| arm.mutant).collect()
            }
        }
    }
}

/// The bodies that differ between two versions of a file, or why a switch cannot select between the versions.
pub(super) fn changed_bodies(original: &str, mutated: &str) -> Result<Bodies, String> {
    let (before, after) = (Outline::of(original)?, Outline::of(mutated)?);
    if before.other_tokens != after.other_tokens {
        return Err("it edits code that cannot hold a switch".to_string());
    }
    let pairs = before.bodies.into_iter().zip(after.bodies);
    let changed = pairs.filter(|(before, after)| original[before.clone()] != mutated[after.clone()]);
    Ok(changed.map(|(before, after)| (before, mutated[after].to_string())).collect())
}

/// Plants numbered mutants in the text that their bodies were computed from.
pub(super) fn plant(original: &str, mutants: &[(usize, &Mutant, &Bodies)]) -> Switched {
    let mut functions: BTreeMap<(usize, usize), Vec<_>> = BTreeMap::new();
    for (number, mutant, bodies) in mutants {
        for (range, body) in *bodies {
            functions.entry((range.start, range.end)).or_default().push((
                *number,
                mutant.id.as_str(),
                body.as_str(),
            ));
        }
    }
    let (mut text, mut arms, mut copied) = (String::new(), Vec::new(), 0);
    for ((start, end), variants) in functions {
        text.push_str(&original[copied..start]);
        let function_start = text.len();
        let ids: Vec<&str> = variants.iter().map(|(_, id, _)| *id).collect();
        text.push_str(&format!(
            "{{ static ACTIVE_MUTANT: ::std::sync::LazyLock<Option<usize>> = ::std::sync::LazyLock::new(|| {{ \
             let id = ::std::env::var({VARIABLE:?}).ok()?; {ids:?}.iter().position(|own| *own == id) }}); \
             match *ACTIVE_MUTANT {{ "
        ));
        let mut bodies = Vec::new();
        for (index, (number, _, body)) in variants.into_iter().enumerate() {
            text.push_str(&format!("Some({index}) => "));
            bodies.push((number, text.len()..text.len() + body.len()));
            text.extend([body, ", "]);
        }
        text.extend(["_ => ", &original[start..end], " } }"]);
        let function = function_start..text.len();
        arms.extend(bodies.into_iter().map(|(mutant, body)| Arm {
            mutant,
            body,
            function: function.clone(),
        }));
        copied = end;
    }
    text.push_str(&original[copied..]);
    Switched { text, arms }
}

/// A file, split into the bodies that can hold a switch and everything else.
#[derive(Default)]
struct Outline {
    /// Byte ranges, including the braces. They do not overlap.
    bodies: Vec<Range<usize>>,
    other_tokens: Vec<String>,
}

impl Outline {
    fn of(text: &str) -> Result<Outline, String> {
        let tokens = text.parse().map_err(|error| format!("the file is not valid Rust: {error}"))?;
        let mut outline = Outline::default();
        outline.scan(tokens);
        Ok(outline)
    }

    fn scan(&mut self, tokens: TokenStream) {
        let tokens: Vec<TokenTree> = tokens.into_iter().collect();
        let mut item_start = 0;
        for (index, token) in tokens.iter().enumerate() {
            let TokenTree::Group(group) = token else {
                self.other_tokens.push(token.to_string());
                if is(token, ";") {
                    item_start = index + 1;
                }
                continue;
            };
            let is_block = group.delimiter() == Delimiter::Brace;
            self.other_tokens.push(format!("<{:?}", group.delimiter()));
            if is_block && can_hold_switch(&tokens[item_start..index]) {
                self.bodies.push(group.span().byte_range());
                self.other_tokens.push("<body>".to_string());
            } else {
                self.scan(group.stream());
            }
            self.other_tokens.push("end>".to_string());
            if is_block {
                item_start = index + 1;
            }
        }
    }
}

/// Whether the block after these tokens can become a `match` on a value that is read at run time.
///
/// Two closures or async blocks never have the same type, so a function that returns `impl Trait` cannot
/// return either of two bodies. The async blocks in such a function can hold a switch.
fn can_hold_switch(before: &[TokenTree]) -> bool {
    let ends_with = |words: &[&str]| {
        before.len() >= words.len() && before.iter().rev().zip(words.iter().rev()).all(|(a, b)| is(a, b))
    };
    if ends_with(&["async"]) || ends_with(&["async", "move"]) {
        return true;
    }
    let is_name = |token: &TokenTree| matches!(token, TokenTree::Ident(_));
    let Some(keyword) = before.windows(2).position(|pair| is(&pair[0], "fn") && is_name(&pair[1])) else {
        return false;
    };
    // The parameters are one token, so an `impl` among them is not seen here.
    !before[..keyword].iter().any(|token| is(token, "const"))
        && !before[keyword..].iter().any(|token| is(token, "impl"))
}

fn is(token: &TokenTree, text: &str) -> bool {
    match token {
        TokenTree::Ident(ident) => ident == text,
        TokenTree::Punct(punct) => text.chars().eq([punct.as_char()]),
        TokenTree::Group(_) | TokenTree::Literal(_) => false,
    }
}

#[cfg(test)]
#[path = "switch_test.rs"]
mod tests;
