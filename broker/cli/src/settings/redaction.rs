//! Decides which text of the settings a message may show.
//!
//! A missing backslash turns the lines of a key or of a JAAS entry into names. A stray one appends the next
//! line, perhaps a password, to a value. So a message shows a name only if it looks like a setting, and a
//! value only if it is a single word or list on one line. For anything else it gives line numbers.

use super::file::Property;
use super::notices::closest_name;
use crate::exit::Exit;
use model::config::{ConfigError, Kind, Lookup, Scope, broker_entry, lookup, table, unsupported_names};
use model::security::{SaslMechanism, SecurityProtocol};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

const NAME_BYTES_MAX: usize = 200;
/// The most ranges of lines that one warning lists.
const RANGES_MAX: usize = 20;
/// A run of base64 characters of this length is taken for a key.
const ENCODED_BYTES_MIN: usize = 100;

/// The properties of the Java client and of librdkafka that have no dot in their names.
const ONE_WORD_NAMES: &[&str] = &["acks", "debug", "partitioner", "retries"];

/// The names and values that messages must not show.
#[derive(Clone, Debug, Default)]
pub struct Redaction {
    /// The names that do not look like settings, each with its lines in the file.
    names: BTreeMap<String, Vec<RangeInclusive<usize>>>,
    /// What messages show in place of a setting's value.
    values: BTreeMap<String, String>,
    /// Pairs of a replacement and the text that it stands for.
    texts: Vec<(String, String)>,
}

impl Redaction {
    /// Examines the properties of all sources. A later one overrides an earlier one.
    pub fn of(properties: &[Property]) -> Redaction {
        let mut redaction = Redaction::default();
        for property in properties {
            let Property { name, value, .. } = property;
            if !looks_like_setting(property) {
                redaction.names.entry(name.clone()).or_default().extend(property.lines.clone());
            } else if is_secret(name) || !property.is_continued && is_plain(name, value) {
                redaction.values.remove(name);
            } else {
                redaction.hide_value(property);
            }
        }
        redaction
    }

    fn hide_value(&mut self, property: &Property) {
        let value = property.value.trim();
        let hidden = match &property.lines {
            Some(lines) => format!("[hidden, {}]", line_numbers(std::slice::from_ref(lines))),
            None => "[hidden]".to_owned(),
        };
        let first = value.split_whitespace().next();
        let first = first.filter(|word| !property.is_continued && is_plain(&property.name, word));
        let shown = first.map_or(hidden.clone(), |word| format!("{word} {hidden}"));
        // An error may quote one member of a list, or a listener's protocol.
        let is_map = property.name == "listener.security.protocol.map";
        let members = value.split([',', ';']).map(str::trim);
        let protocols =
            members.clone().filter_map(|member| Some(member.split_once(':').filter(|_| is_map)?.1));
        let members = members.chain(protocols.map(str::trim)).map(|member| (&hidden, member));
        for (replacement, text) in [(&shown, value)].into_iter().chain(members) {
            let is_common =
                SaslMechanism::from_name(text).is_some() || SecurityProtocol::from_name(text).is_some();
            if text.len() > 3 && !is_common && text != "DEFAULT" && Some(text) != first {
                let quoted = format!("{text:?}");
                self.texts.push((replacement.clone(), quoted[1..quoted.len() - 1].to_owned()));
                self.texts.push((replacement.clone(), text.to_owned()));
            }
        }
        self.values.insert(property.name.clone(), shown);
    }

    /// Whether messages may show this name.
    pub fn shows(&self, name: &str) -> bool {
        !self.names.contains_key(name)
    }

    /// The name, or else where it is.
    pub fn name(&self, name: &str) -> String {
        match self.names.get(name) {
            None => name.to_owned(),
            Some(lines) if lines.is_empty() => "a setting with a malformed name".to_owned(),
            Some(lines) => format!("the setting in {}", line_numbers(lines)),
        }
    }

    /// What to show in place of the value of this setting, if its value is hidden.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }

    /// Counts the names that are not shown, and gives their lines.
    pub fn unknown_lines(&self) -> Option<String> {
        let count: usize = self.names.values().map(|lines| lines.len().max(1)).sum();
        let lines: Vec<_> = self.names.values().flatten().cloned().collect();
        let place = if lines.is_empty() { String::new() } else { format!(" ({})", line_numbers(&lines)) };
        (count > 0).then(|| {
            format!(
                "{count} name(s) that do not look like settings{place}: to continue a value, end each of its \
                 lines but the last with a backslash"
            )
        })
    }

    /// The error without a hidden value.
    pub fn error(&self, error: ConfigError) -> ConfigError {
        match error {
            ConfigError::Invalid { name, value, reason } => {
                let value = self.value(&name).map_or(value, str::to_owned);
                ConfigError::Invalid { name: self.name(&name), value, reason }
            }
            other => other,
        }
    }

    /// The message without hidden values.
    pub fn text(&self, message: &str) -> String {
        replace_words(message, self.texts.iter().map(|(replacement, text)| (&**replacement, &**text)))
    }

    /// The exit without hidden values in its message.
    pub fn exit(&self, exit: Exit) -> Exit {
        match exit {
            Exit::Usage(why) => Exit::Usage(self.text(&why)),
            Exit::Client(why) => Exit::Client(self.text(&why)),
            Exit::Address(why) => Exit::Address(self.text(&why)),
            Exit::Directory { path, why } => {
                Exit::Directory { path: self.text(&path.to_string_lossy()).into(), why: self.text(&why) }
            }
            other => other,
        }
    }
}

/// An error for each value that has taken in another setting. The node would run without that setting, and
/// might log it as part of a path.
pub fn joined_settings(properties: &[Property]) -> impl Iterator<Item = String> {
    properties.iter().filter(|property| contains_setting(property)).map(|property| {
        let name = if looks_like_setting(property) { &property.name } else { "a setting" };
        let place = property.lines.iter().map(|it| format!(" ({})", line_numbers(std::slice::from_ref(it))));
        format!(
            "the value of {name}{} contains another setting: give each setting its own line, and remove the \
             backslash before it",
            place.collect::<String>()
        )
    })
}

fn contains_setting(Property { name, value, is_continued, .. }: &Property) -> bool {
    // A warning would quote an unknown member of these lists.
    if name.ends_with("ssl.cipher.suites") || name.ends_with("ssl.enabled.protocols") {
        let is_in_name = |c: char| c.is_ascii_uppercase() || c.is_ascii_digit() || "._-".contains(c);
        let words = value.replace("anon", "").replace("Hello", "").replace('v', "");
        let has_other_text = words.split(',').any(|member| !member.trim().chars().all(is_in_name));
        if *is_continued && has_other_text && !value.contains("${") {
            return true;
        }
    }
    if !is_continued && (is_secret(name) || !is_known(name)) {
        return false;
    }
    // The options of a JAAS entry may have the names of settings.
    let value = match name.ends_with("jaas.config") {
        true => value.rsplit_once(';').map_or("", |(_, rest)| rest),
        false => value,
    };
    let is_in_name = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '.' | '-' | '_');
    value.split_inclusive(|c| !is_in_name(c)).any(|part| {
        let is_assigned = part.ends_with('=');
        let Some(word) = part.strip_suffix(['=', ':', ' ', '\t']).filter(|_| is_assigned || *is_continued)
        else {
            return false;
        };
        let mut endings = (word.len().saturating_sub(NAME_BYTES_MAX)..word.len()).map(|at| &word[at..]);
        let is_dotted = word.rsplit_once('.').is_some_and(|(_, last)| last.starts_with(char::is_alphabetic));
        is_dotted && is_assigned && *is_continued && is_known(name) && !is_secret(name)
            || endings.any(|it| (it.contains('.') || is_assigned && it == "listeners") && is_known(it))
    })
}

/// Whether Tidemark or Kafka has a broker or topic config of this name, or the table of unsupported settings
/// lists it.
pub fn is_known(name: &str) -> bool {
    broker_entry(name).is_some()
        || [Scope::Broker, Scope::Topic].iter().any(|scope| !matches!(lookup(*scope, name), Lookup::Unknown))
        || unsupported_names().any(|known| known == name)
}

/// Whether the value of a node's or client's setting may be a secret.
pub fn is_secret(name: &str) -> bool {
    let words = ["password", "passphrase", "secret", "jaas", ".pem", "user.info", "auth.token"];
    broker_entry(name).map_or(words.iter().any(|word| name.contains(word)), |it| it.kind == Kind::Password)
}

fn looks_like_setting(Property { name, value, lines, .. }: &Property) -> bool {
    let is_in_name = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    if name.is_empty() || name.len() > NAME_BYTES_MAX || !name.bytes().all(is_in_name) {
        return false;
    }
    // Only in a file can the rest of a value become a name.
    if lines.is_none() || is_known(name) || ONE_WORD_NAMES.contains(&name.as_str()) {
        return true;
    }
    let dotted = name.to_ascii_lowercase().replace('_', ".");
    let is_variant = [dotted.as_str(), dotted.strip_prefix("kafka.").unwrap_or_default()]
        .into_iter()
        .any(|it| is_known(it) || closest_name(Scope::Broker, it).is_some());
    let known = || table(Scope::Broker).iter().chain(table(Scope::Topic)).map(|entry| entry.name);
    let is_known_word =
        |word| known().chain(unsupported_names()).any(|it| it.split('.').any(|it| it == word));
    let has_usual_form = name.contains('.')
        && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'.')
        && name.split('.').any(|word| !word.is_empty() && is_known_word(word));
    !value.trim().is_empty() && (is_variant || has_usual_form || name.starts_with("listener.name."))
}

/// Whether the value is one word or a list of words, and has no key or credentials in it.
pub fn is_plain(name: &str, value: &str) -> bool {
    let is_word =
        |member: &str| !member.trim_matches(' ').contains(|c: char| c.is_whitespace() || c.is_control());
    let is_base64 = |c: char| c.is_ascii_alphanumeric() || matches!(c, '+' | '/');
    let is_url = name.ends_with(".url") || name.starts_with("tidemark.proxy.");
    let has_credentials = has_inline_secret(value) || is_url && value.contains(['@', '?']);
    !has_credentials
        && value.trim().split([',', ';']).all(is_word)
        && value.split(|c| !is_base64(c)).all(|run| run.len() < ENCODED_BYTES_MIN)
}

/// Whether the value has a PEM block, or assigns a password, a secret or a token.
pub fn has_inline_secret(value: &str) -> bool {
    let lower = value.to_ascii_lowercase();
    ["-----", "password=", "secret=", "token="].iter().any(|it| lower.contains(it))
}

/// For example `line 3`, or `lines 3-28, 40`.
fn line_numbers(lines: &[RangeInclusive<usize>]) -> String {
    let mut sorted: Vec<(usize, usize)> = lines.iter().map(|lines| (*lines.start(), *lines.end())).collect();
    sorted.sort_unstable();
    sorted.dedup_by(|next, kept| {
        let is_adjacent = next.0 <= kept.1 + 1;
        kept.1 = if is_adjacent { kept.1.max(next.1) } else { kept.1 };
        is_adjacent
    });
    let range = |&(first, last): &(usize, usize)| match first == last {
        true => first.to_string(),
        false => format!("{first}-{last}"),
    };
    let listed: Vec<String> = sorted.iter().take(RANGES_MAX).map(range).collect();
    let noun = if matches!(sorted[..], [(first, last)] if first == last) { "line" } else { "lines" };
    format!("{noun} {}{}", listed.join(", "), if sorted.len() > RANGES_MAX { " and more" } else { "" })
}

/// Replaces texts that `message` contains as whole words, in any case. Each pair is a replacement and a text.
pub fn replace_words<'a>(message: &str, pairs: impl Iterator<Item = (&'a str, &'a str)> + Clone) -> String {
    let is_word = |c: char| c.is_alphanumeric();
    let (mut redacted, mut rest) = (String::new(), message);
    while let Some(first) = rest.chars().next() {
        let begins = |text: &str| {
            rest.get(..text.len()).is_some_and(|head| head.eq_ignore_ascii_case(text))
                && !rest[text.len()..].starts_with(is_word)
        };
        let found = pairs.clone().filter(|(_, text)| !text.is_empty() && begins(text));
        match found.max_by_key(|(_, text)| text.len()).filter(|_| !redacted.ends_with(is_word)) {
            Some((replacement, text)) => {
                redacted += replacement;
                rest = &rest[text.len()..];
            }
            None => {
                redacted.push(first);
                rest = &rest[first.len_utf8()..];
            }
        }
    }
    redacted
}

#[cfg(test)]
#[path = "redaction_prop.rs"]
mod props;
