//! Regular expressions in the syntax of RE2/J, which Kafka uses for subscriptions and transactional ids.
//!
//! regex-lite rejects some of that syntax and gives some another meaning. So this module parses an expression
//! itself, and passes on only groups, counted repetitions, assertions and explicit sets of characters.

mod classes;

use classes::CharSet;
use regex_lite::{Regex, RegexBuilder};
use std::collections::BTreeSet;

/// Maximum depth of the parsed expression. regex-lite parses and compiles it recursively.
const DEPTH_MAX: u32 = 100;
/// Maximum count of a repetition, as in RE2.
const REPEAT_MAX: u32 = 1000;

/// Maximum length of the translated text, as a multiple of the limit. regex-lite parses all of it before it
/// applies its own limit.
const EXPANSION_MAX: usize = 2;

/// What an expression is matched against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Subject {
    /// Letters, digits and `._-` of ASCII, so a Unicode class needs no table.
    TopicName,
    /// Any text. Unicode classes are rejected, and `(?i)` applies only to ASCII.
    Text,
}

/// Compiles an expression that must match a whole string. `bytes_max` limits its text and its compiled size.
/// The error is a message for the client.
pub(crate) fn compile(regex: &str, subject: Subject, bytes_max: usize) -> Result<Regex, String> {
    if regex.len() > bytes_max {
        return Err(format!("it is longer than {bytes_max} bytes"));
    }
    let parser = Parser {
        rest: regex,
        subject,
        posix_tail_bytes: regex.rfind(":]").map_or(usize::MAX, |at| regex.len() - at),
        output: String::new(),
        flags: Flags::default(),
        enclosing: Vec::new(),
        names: BTreeSet::new(),
        has_operand: false,
    };
    let translated = format!("^(?:{})$", parser.translate(bytes_max.saturating_mul(EXPANSION_MAX))?);
    let built = RegexBuilder::new(&translated).size_limit(bytes_max).nest_limit(DEPTH_MAX).build();
    built.map_err(|error| error.to_string())
}

type Parsed<T> = Result<T, &'static str>;

#[derive(Clone, Copy, Default)]
struct Flags {
    ignores_case: bool,
    is_multi_line: bool,
    dot_matches_newline: bool,
}

struct Parser<'a> {
    rest: &'a str,
    subject: Subject,
    /// The bytes from the expression's last `:]` on. No POSIX class starts in a shorter rest.
    posix_tail_bytes: usize,
    output: String,
    flags: Flags,
    /// The flags outside each open group.
    enclosing: Vec<Flags>,
    /// The names of the groups so far.
    names: BTreeSet<&'a str>,
    /// Whether the output ends with an expression that can be repeated.
    has_operand: bool,
}

impl Parser<'_> {
    fn translate(mut self, bytes_max: usize) -> Parsed<String> {
        let mut follows_repetition = false;
        while !self.rest.is_empty() {
            let repetition = self.repetition()?;
            match repetition {
                Some(_) if follows_repetition => return Err("a repetition follows another"),
                Some(_) if !self.has_operand => return Err("a repetition has no operand"),
                Some((min, Some(max))) => self.output += &format!("{{{min},{max}}}"),
                Some((min, None)) => self.output += &format!("{{{min},}}"),
                None => self.item()?,
            }
            if self.output.len() > bytes_max {
                return Err("it is too large");
            }
            follows_repetition = repetition.is_some();
        }
        if self.enclosing.is_empty() { Ok(self.output) } else { Err("a group is not closed") }
    }

    /// Reads the minimum and maximum count of a repetition. A brace that starts none is a literal.
    fn repetition(&mut self) -> Parsed<Option<(u32, Option<u32>)>> {
        let (counts, rest) = match self.rest.split_at_checked(1) {
            Some(("*", rest)) => ((0, None), rest),
            Some(("+", rest)) => ((1, None), rest),
            Some(("?", rest)) => ((0, Some(1)), rest),
            Some(("{", rest)) => match counts(rest) {
                Some(found) => found,
                None => return Ok(None),
            },
            _ => return Ok(None),
        };
        // A lazy repetition matches the same strings.
        self.rest = rest.strip_prefix('?').unwrap_or(rest);
        match (counts.0..=REPEAT_MAX).contains(&counts.1.unwrap_or(counts.0)) {
            true => Ok(Some(counts)),
            false => Err("a repetition has an invalid count"),
        }
    }

    /// Translates anything but a repetition.
    fn item(&mut self) -> Parsed<()> {
        let Flags { is_multi_line, dot_matches_newline, .. } = self.flags;
        if let Some(set) = self.class_escape()? {
            self.push_set(set);
            return Ok(());
        }
        match self.next()? {
            '(' => self.group()?,
            ')' => {
                self.flags = self.enclosing.pop().ok_or("a closing parenthesis has no group")?;
                self.push(")");
            }
            '|' => {
                self.output.push('|');
                self.has_operand = false;
            }
            '^' => self.push(if is_multi_line { "(?m:^)" } else { "^" }),
            '$' => self.push(if is_multi_line { "(?m:$)" } else { "$" }),
            '.' => self.push(if dot_matches_newline { "(?s:.)" } else { "." }),
            '[' => self.class().map(|set| self.push_set(set))?,
            '\\' if self.skip("A") => self.push("^"),
            '\\' if self.skip("z") => self.push("$"),
            // Without the group, regex-lite would read a repetition's brace as a part of the assertion.
            '\\' if self.skip("b") => self.push(r"(?:\b)"),
            '\\' if self.skip("B") => self.push(r"(?:\B)"),
            '\\' if self.skip("Q") => {
                let (quoted, rest) = self.rest.split_once(r"\E").unwrap_or((self.rest, ""));
                quoted.chars().for_each(|it| self.push_literal(it.into()));
                self.rest = rest;
            }
            '\\' => self.escape().map(|it| self.push_literal(it))?,
            other => self.push_literal(other.into()),
        }
        Ok(())
    }

    /// Reads what follows an opening parenthesis: the start of a group, or new flags.
    fn group(&mut self) -> Parsed<()> {
        let outside = self.flags;
        if self.skip("?P<") || self.skip("?<") {
            let (name, rest) = self.rest.split_once('>').unwrap_or_default();
            let is_valid = !name.is_empty() && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
            if !is_valid || !self.names.insert(name) {
                return Err("a group has an invalid or repeated name");
            }
            self.rest = rest;
        } else if self.skip("?") && self.read_flags()? == ')' {
            return Ok(());
        }
        self.enclosing.push(outside);
        self.output.push_str("(?:");
        self.has_operand = false;
        Ok(())
    }

    /// Applies a list of flags, and returns the character that ends it.
    fn read_flags(&mut self) -> Parsed<char> {
        let (mut sets, mut needs_flag) = (true, false);
        loop {
            let next = self.next()?;
            match next {
                'i' => self.flags.ignores_case = sets,
                'm' => self.flags.is_multi_line = sets,
                's' => self.flags.dot_matches_newline = sets,
                'U' => {}
                '-' if sets => sets = false,
                ':' | ')' if !needs_flag => return Ok(next),
                _ => return Err("invalid flags, or look-around, which RE2 does not support"),
            }
            needs_flag = next == '-';
        }
    }

    /// Reads what follows a backslash, as one code point.
    fn escape(&mut self) -> Parsed<u32> {
        const INVALID: &str = "invalid escape sequence";
        let octal_digits = self.rest.bytes().take(3).take_while(|it| matches!(it, b'0'..=b'7')).count();
        // A single digit other than 0 would be a back-reference.
        let (digits, radix, rest) = if octal_digits > 1 || self.rest.starts_with('0') {
            (&self.rest[..octal_digits], 8, &self.rest[octal_digits..])
        } else if self.skip("x{") {
            self.rest.split_once('}').map(|(digits, rest)| (digits, 16, rest)).ok_or(INVALID)?
        } else if self.skip("x") {
            self.rest.split_at_checked(2).map(|(digits, rest)| (digits, 16, rest)).ok_or(INVALID)?
        } else {
            return match self.next()? {
                'a' => Ok(0x07),
                't' => Ok(0x09),
                'n' => Ok(0x0a),
                'v' => Ok(0x0b),
                'f' => Ok(0x0c),
                'r' => Ok(0x0d),
                other if other.is_ascii_alphanumeric() => Err(INVALID),
                other => Ok(other.into()),
            };
        };
        self.rest = rest;
        let code = u32::from_str_radix(digits, radix).ok().filter(|_| !digits.starts_with('+'));
        code.filter(|code| *code <= char::MAX.into()).ok_or(INVALID)
    }

    fn next(&mut self) -> Parsed<char> {
        let next = self.rest.chars().next().ok_or("it ends in an escape sequence, a class or flags")?;
        self.rest = &self.rest[next.len_utf8()..];
        Ok(next)
    }

    /// Reads `prefix`, if the rest starts with it.
    fn skip(&mut self, prefix: &str) -> bool {
        self.rest.strip_prefix(prefix).inspect(|rest| self.rest = rest).is_some()
    }

    fn push(&mut self, operand: &str) {
        self.output.push_str(operand);
        self.has_operand = true;
    }

    fn push_set(&mut self, set: CharSet) {
        self.push(&set.into_regex());
    }

    fn push_literal(&mut self, code: u32) {
        self.push_set(CharSet::range(code, code).folded_if(self.flags.ignores_case));
    }
}

/// Parses `n}`, `n,}` or `n,m}`, and returns the counts with the text after them.
fn counts(text: &str) -> Option<((u32, Option<u32>), &str)> {
    let (min, rest) = number(text)?;
    if let Some(rest) = rest.strip_prefix(",}") {
        return Some(((min, None), rest));
    }
    let (max, rest) = rest.strip_prefix(',').map_or(Some((min, rest)), number)?;
    Some(((min, Some(max)), rest.strip_prefix('}')?))
}

/// Parses a decimal number without leading zeros, and returns it with the text after it.
fn number(text: &str) -> Option<(u32, &str)> {
    let (digits, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
    let is_valid = digits.len() == 1 || (digits.len() > 1 && !digits.starts_with('0'));
    is_valid.then(|| (digits.parse().unwrap_or(u32::MAX), rest))
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
