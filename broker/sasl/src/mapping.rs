//! `ssl.principal.mapping.rules`: maps the distinguished name of a client certificate to a user name.
//!
//! The value is a comma-separated list of `RULE:pattern/replacement/[L|U]` and `DEFAULT`. The first rule
//! whose pattern matches the whole name decides.

mod pattern;
mod replacement;

use pattern::Pattern;
use replacement::Replacement;

/// The most rules in one list.
const RULES_MAX: usize = 256;
/// The longest name that the mapper accepts. The time of a replacement is quadratic in the worst case.
const NAME_BYTES_MAX: usize = 4096;

/// An invalid list of rules.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("rule {number} of ssl.principal.mapping.rules is invalid: {problem}")]
pub struct MappingError {
    /// The position of the rule in the list, from 1.
    pub number: usize,
    /// What is wrong with it.
    pub problem: String,
}

#[derive(Clone, Debug)]
enum Rule {
    Default,
    Replace { pattern: Pattern, replacement: Replacement, convert_case: Option<fn(&str) -> String> },
}

/// A parsed list of rules. The default is `DEFAULT`, which keeps the distinguished name.
#[derive(Clone, Debug)]
pub struct PrincipalMapper {
    rules: Vec<Rule>,
}

impl Default for PrincipalMapper {
    fn default() -> PrincipalMapper {
        PrincipalMapper { rules: vec![Rule::Default] }
    }
}

impl PrincipalMapper {
    /// Parses a list of rules.
    pub fn parse(mut text: &str) -> Result<PrincipalMapper, MappingError> {
        let mut rules = Vec::new();
        loop {
            text = text.trim_start_matches(|character: char| character == ',' || character.is_whitespace());
            if text.is_empty() {
                return Ok(PrincipalMapper { rules });
            }
            let invalid = |problem| MappingError { number: rules.len() + 1, problem };
            if rules.len() == RULES_MAX {
                return Err(invalid(format!("the list may have only {RULES_MAX} rules")));
            }
            let (rule, rest) = parse_rule(text).map_err(invalid)?;
            text = rest.trim_start();
            if !text.is_empty() && !text.starts_with(',') {
                return Err(invalid("expected a comma after it; write a slash in a rule as \\/".to_owned()));
            }
            rules.push(rule);
        }
    }

    /// The user name for a distinguished name in the form of RFC 2253. Returns `None` if no rule applies or
    /// the name is longer than 4096 bytes: the server must then reject the client.
    pub fn map(&self, distinguished_name: &str) -> Option<String> {
        if distinguished_name.len() > NAME_BYTES_MAX {
            return None;
        }
        self.rules.iter().find_map(|rule| match rule {
            Rule::Default => Some(distinguished_name.to_owned()),
            Rule::Replace { pattern, replacement, convert_case } => {
                let name = pattern.replace(distinguished_name, replacement)?;
                Some(convert_case.map(|convert| convert(&name)).unwrap_or(name))
            }
        })
    }
}

/// Parses the rule at the start of `text`, and returns the text after it.
fn parse_rule(text: &str) -> Result<(Rule, &str), String> {
    if let Some(rest) = text.strip_prefix("DEFAULT") {
        return Ok((Rule::Default, rest));
    }
    let form = "write it as RULE:pattern/replacement/, with an optional L or U at the end, or as DEFAULT";
    let (pattern, rest) = text.strip_prefix("RULE:").and_then(split_at_slash).ok_or(form)?;
    let (replacement, rest) = split_at_slash(rest).ok_or(form)?;
    let convert_case: Option<fn(&str) -> String> = match rest.chars().next() {
        Some('L') => Some(str::to_lowercase),
        Some('U') => Some(str::to_uppercase),
        _ => None,
    };
    let pattern = Pattern::compile(pattern)?;
    let replacement = Replacement::parse(replacement, &pattern.group_names())?;
    Ok((Rule::Replace { pattern, replacement, convert_case }, &rest[usize::from(convert_case.is_some())..]))
}

/// Splits at the first slash that no backslash escapes.
fn split_at_slash(text: &str) -> Option<(&str, &str)> {
    let mut characters = text.char_indices();
    loop {
        match characters.next()? {
            (index, '/') => return Some((&text[..index], &text[index + 1..])),
            (_, '\\') => _ = characters.next(),
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "mapping_test.rs"]
mod tests;

#[cfg(test)]
#[path = "mapping_prop.rs"]
mod props;
