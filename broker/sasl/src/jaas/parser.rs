//! The grammar of JAAS configurations.
//!
//! ```text
//! file  = { name "{" { entry } "}" ";" }
//! entry = class flag { key "=" value } ";"
//! ```

use super::lexer::{Lexer, Token};
use super::{Entry, JaasError};
use model::security::Secret;
use std::collections::BTreeMap;

/// The control flags. They make no difference, because Kafka's modules always succeed.
const FLAGS: [&str; 4] = ["required", "requisite", "sufficient", "optional"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    Property,
    /// In a file, Java replaces `${name}` with a system property.
    File,
}

/// Parses the value of `sasl.jaas.config`.
pub(super) fn single_entry(text: &str) -> Result<Entry, JaasError> {
    let mut lexer = Lexer::new(text)?;
    let Token::Text(class_name) = lexer.next()? else {
        return Err(lexer.error("expected the class name of a login module"));
    };
    let entry = entry(&mut lexer, class_name, Source::Property)?;
    expect(&mut lexer, Token::End, "expected nothing after the semicolon; only one login module is allowed")?;
    Ok(entry)
}

/// Parses a file.
pub(super) fn sections(text: &str) -> Result<BTreeMap<String, Vec<Entry>>, JaasError> {
    let mut lexer = Lexer::new(text)?;
    let mut sections = BTreeMap::new();
    loop {
        let name = match lexer.next()? {
            Token::End => return Ok(sections),
            Token::Text(name) if !sections.contains_key(&name) => name,
            Token::Text(_) => return Err(lexer.error("an earlier section has the same name")),
            Token::Symbol(_) => return Err(lexer.error("expected the name of a section")),
        };
        expect(&mut lexer, Token::Symbol('{'), "expected { after the name of the section")?;
        let mut entries = Vec::new();
        loop {
            match lexer.next()? {
                Token::Text(class_name) => entries.push(entry(&mut lexer, class_name, Source::File)?),
                Token::Symbol('}') => break,
                _ => return Err(lexer.error("expected the class name of a login module, or }")),
            }
        }
        expect(&mut lexer, Token::Symbol(';'), "expected a semicolon after }")?;
        sections.insert(name, entries);
    }
}

/// Parses the part of an entry that follows the class name.
fn entry(lexer: &mut Lexer<'_>, class_name: String, source: Source) -> Result<Entry, JaasError> {
    if !matches!(lexer.next()?, Token::Text(flag) if FLAGS.iter().any(|known| known.eq_ignore_ascii_case(&flag)))
    {
        return Err(lexer.error("expected required, requisite, sufficient or optional"));
    }
    let mut options = BTreeMap::new();
    loop {
        let key = match lexer.next()? {
            Token::Text(key) => key,
            Token::Symbol(';') => return Ok(Entry { class_name, options }),
            Token::End | Token::Symbol('}') => {
                return Err(lexer.error("expected a semicolon after the options"));
            }
            Token::Symbol(_) => {
                return Err(lexer.error("expected an option or a semicolon; put values in double quotes"));
            }
        };
        expect(lexer, Token::Symbol('='), "expected = after the name of an option")?;
        let Token::Text(value) = lexer.next()? else {
            return Err(lexer.error("expected a value; put it in double quotes"));
        };
        if source == Source::File && value.split_once("${").is_some_and(|(_, rest)| rest.contains('}')) {
            return Err(lexer.error("the value refers to a Java system property; write the value itself"));
        }
        options.insert(key, Secret::new(value));
    }
}

fn expect(lexer: &mut Lexer<'_>, token: Token, problem: &'static str) -> Result<(), JaasError> {
    if lexer.next()? == token { Ok(()) } else { Err(lexer.error(problem)) }
}
