//! Splits JAAS text into tokens, by the rules of Java's `StreamTokenizer`.
//!
//! The lexer differs from Java in two cases. A word may start with a digit, which Java rejects. A string or a
//! comment without its end is an error, where Java ends it silently.

use super::{JaasError, TEXT_BYTES_MAX};

/// It has no `Debug`, because a token may be a password.
#[derive(PartialEq, Eq)]
pub(super) enum Token {
    /// A word, or the contents of a quoted string.
    Text(String),
    Symbol(char),
    End,
}

pub(super) struct Lexer<'a> {
    text: &'a str,
    rest: &'a str,
    /// The offset of the last token.
    start: usize,
}

/// A syntax error at a byte offset.
pub(super) fn error_at(text: &str, offset: usize, problem: &'static str) -> JaasError {
    let before = text[..offset].replace("\r\n", "\n");
    let lines = before.split(['\n', '\r']);
    let column = lines.clone().next_back().map_or(0, |line| line.chars().count()) + 1;
    JaasError::Syntax { line: lines.count(), column, problem }
}

fn is_word(character: char) -> bool {
    character.is_ascii_alphanumeric() || "._-$*".contains(character) || character >= '\u{a0}'
}

impl<'a> Lexer<'a> {
    pub fn new(text: &'a str) -> Result<Lexer<'a>, JaasError> {
        if text.len() > TEXT_BYTES_MAX {
            return Err(error_at(text, 0, "the text is longer than 16 MiB"));
        }
        Ok(Lexer { text, rest: text, start: 0 })
    }

    /// An error at the last token.
    pub fn error(&self, problem: &'static str) -> JaasError {
        error_at(self.text, self.start, problem)
    }

    pub fn next(&mut self) -> Result<Token, JaasError> {
        self.skip_spaces_and_comments()?;
        let (word, rest) =
            self.rest.split_at(self.rest.find(|next| !is_word(next)).unwrap_or(self.rest.len()));
        // Java would make this space a part of the word, and so of an option's name.
        if word.contains('\u{a0}') {
            return Err(self.error("replace the no-break space with a space"));
        }
        self.rest = rest;
        if !word.is_empty() {
            return Ok(Token::Text(word.to_owned()));
        }
        Ok(match self.take_if(|_| true) {
            None => Token::End,
            Some(quote @ ('"' | '\'')) => Token::Text(self.string(quote)?),
            Some('#') => return Err(self.error("comments start with //; put a value with # in quotes")),
            Some(symbol) => Token::Symbol(symbol),
        })
    }

    fn take_if(&mut self, wanted: impl Fn(char) -> bool) -> Option<char> {
        let character = self.rest.chars().next().filter(|character| wanted(*character))?;
        self.rest = &self.rest[character.len_utf8()..];
        Some(character)
    }

    fn skip_spaces_and_comments(&mut self) -> Result<(), JaasError> {
        loop {
            self.rest = self.rest.trim_start_matches(|character| character <= ' ');
            self.start = self.text.len() - self.rest.len();
            if let Some(comment) = self.rest.strip_prefix("/*") {
                self.rest = comment.split_once("*/").ok_or_else(|| self.error("the comment has no end"))?.1;
            } else if self.rest.starts_with('/') {
                // For Java, one slash is enough to start a comment.
                self.rest = self.rest.trim_start_matches(|character| character != '\n' && character != '\r');
            } else {
                return Ok(());
            }
        }
    }

    /// Reads up to the closing quote.
    fn string(&mut self, quote: char) -> Result<String, JaasError> {
        let mut value = String::new();
        loop {
            let character = match self.take_if(|character| character != '\n' && character != '\r') {
                Some(character) if character == quote => return Ok(value),
                Some('\\') => self.escape(),
                other => other,
            };
            value.push(character.ok_or_else(|| self.error("the string has no closing quote on its line"))?);
        }
    }

    /// Reads the characters after a backslash.
    fn escape(&mut self) -> Option<char> {
        Some(match self.take_if(|_| true)? {
            'a' => '\x07',
            'b' => '\x08',
            'f' => '\x0c',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\x0b',
            first @ '0'..='7' => {
                let more_max = if first <= '3' { 2 } else { 1 };
                let more = std::iter::from_fn(|| self.take_if(|digit| digit.is_digit(8))).take(more_max);
                char::from(more.fold(first as u8 - b'0', |code, digit| code * 8 + (digit as u8 - b'0')))
            }
            other => other,
        })
    }
}
