//! JAAS login configurations: the value of `sasl.jaas.config`, and the file that Java's
//! `java.security.auth.login.config` names.

mod lexer;
mod parser;

use crate::ClientCredentials;
use model::security::{SaslMechanism, Secret};
use std::collections::BTreeMap;

/// The longest configuration or file.
const TEXT_BYTES_MAX: usize = 16 << 20;

/// A login module that Tidemark implements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoginModule {
    /// `PlainLoginModule`.
    Plain,
    /// `ScramLoginModule`.
    Scram,
    /// `OAuthBearerLoginModule`.
    OAuthBearer,
}

impl LoginModule {
    const ALL: [LoginModule; 3] = [LoginModule::Plain, LoginModule::Scram, LoginModule::OAuthBearer];

    /// The module that implements a mechanism.
    pub fn of(mechanism: SaslMechanism) -> LoginModule {
        match mechanism {
            SaslMechanism::Plain => LoginModule::Plain,
            SaslMechanism::Scram(_) => LoginModule::Scram,
            SaslMechanism::OAuthBearer => LoginModule::OAuthBearer,
        }
    }

    /// The name of Kafka's class.
    pub fn class_name(self) -> &'static str {
        match self {
            LoginModule::Plain => "org.apache.kafka.common.security.plain.PlainLoginModule",
            LoginModule::Scram => "org.apache.kafka.common.security.scram.ScramLoginModule",
            LoginModule::OAuthBearer => "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule",
        }
    }
}

/// An invalid JAAS configuration. The message never contains an option's value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JaasError {
    /// The text does not follow the grammar.
    #[error("invalid JAAS syntax at line {line}, column {column}: {problem}")]
    Syntax {
        /// The line, from 1.
        line: usize,
        /// The character in that line, from 1.
        column: usize,
        /// What is wrong there.
        problem: &'static str,
    },
    /// The configuration names this Java class, which is none of the [`LoginModule`]s.
    #[error(
        "the login module {0} is not supported; use Kafka's PlainLoginModule, ScramLoginModule or \
         OAuthBearerLoginModule"
    )]
    UnsupportedModule(String),
    /// A client's configuration lacks this option.
    #[error("the JAAS configuration has no {0} option")]
    MissingOption(&'static str),
    /// The caller asked for the password of a mechanism that has none.
    #[error("OAUTHBEARER logs in with a token, not with a user name and a password")]
    NeedsToken,
}

/// A login module's class name and options.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Entry {
    class_name: String,
    options: BTreeMap<String, Secret>,
}

/// The login modules of one `sasl.jaas.config` or of one section of a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JaasConfig {
    entries: Vec<Entry>,
}

impl JaasConfig {
    /// Parses the value of `sasl.jaas.config`, which has exactly one login module.
    pub fn parse(text: &str) -> Result<JaasConfig, JaasError> {
        JaasConfig::checked(vec![parser::single_entry(text)?])
    }

    fn checked(entries: Vec<Entry>) -> Result<JaasConfig, JaasError> {
        let supported =
            |entry: &Entry| LoginModule::ALL.iter().any(|module| module.class_name() == entry.class_name);
        match entries.iter().find(|entry| !supported(entry)) {
            Some(Entry { class_name, .. }) => {
                // After a misplaced quote or semicolon, a part of a password may stand in this position.
                let is_in_name = |c: char| c.is_ascii_alphanumeric() || "._$".contains(c);
                let is_class = class_name.chars().all(is_in_name)
                    && (class_name.ends_with("Module") || class_name.matches('.').count() > 1);
                Err(JaasError::UnsupportedModule(if is_class { class_name } else { "[hidden]" }.to_owned()))
            }
            None => Ok(JaasConfig { entries }),
        }
    }

    fn entries_of(&self, module: LoginModule) -> impl Iterator<Item = &Entry> {
        self.entries.iter().filter(move |entry| entry.class_name == module.class_name())
    }

    /// Whether the configuration lists this module.
    pub fn has(&self, module: LoginModule) -> bool {
        self.entries_of(module).next().is_some()
    }

    /// An option of a module. If the module is listed twice, the first entry with the option decides.
    pub fn option(&self, module: LoginModule, key: &str) -> Option<&Secret> {
        self.entries_of(module).find_map(|entry| entry.options.get(key))
    }

    /// The password with which a server's PLAIN user logs in: the option `user_NAME`.
    pub fn plain_password(&self, user: &str) -> Option<&Secret> {
        self.option(LoginModule::Plain, &format!("user_{user}"))
    }

    /// The options `username`, `password` and `tokenauth` of a client. As in Java, PLAIN and SCRAM accept
    /// each other's module, but the mechanism's own comes first.
    pub fn client_credentials(&self, mechanism: SaslMechanism) -> Result<ClientCredentials, JaasError> {
        let scram = match mechanism {
            SaslMechanism::Plain => None,
            SaslMechanism::Scram(scram) => Some(scram),
            SaslMechanism::OAuthBearer => return Err(JaasError::NeedsToken),
        };
        let (options, user) = self
            .entries_of(LoginModule::of(mechanism))
            .chain(&self.entries)
            .find_map(|entry| Some((&entry.options, entry.options.get("username")?.expose().clone())))
            .ok_or(JaasError::MissingOption("username"))?;
        let password = options.get("password").ok_or(JaasError::MissingOption("password"))?.clone();
        let token_auth =
            options.get("tokenauth").is_some_and(|value| value.expose().eq_ignore_ascii_case("true"));
        Ok(match scram {
            Some(mechanism) => ClientCredentials::Scram { mechanism, user, password, token_auth },
            None => ClientCredentials::Plain { user, password },
        })
    }
}

/// A JAAS file. Its sections may name any login module, as long as Tidemark does not use them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JaasFile {
    sections: BTreeMap<String, Vec<Entry>>,
}

impl JaasFile {
    /// Parses the contents of a file, which are UTF-8.
    pub fn parse(bytes: &[u8]) -> Result<JaasFile, JaasError> {
        let text = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
        if text.len() < bytes.len() {
            return Err(lexer::error_at(text, text.len(), "the file is not UTF-8"));
        }
        Ok(JaasFile { sections: parser::sections(text.strip_prefix('\u{feff}').unwrap_or(text))? })
    }

    /// The section with this name, such as `KafkaClient`. As in Java, an empty section counts as missing.
    pub fn section(&self, name: &str) -> Result<Option<JaasConfig>, JaasError> {
        let entries = self.sections.get(name).filter(|entries| !entries.is_empty());
        entries.cloned().map(JaasConfig::checked).transpose()
    }

    /// The section for a listener: `LISTENER.KafkaServer` with the name in lower case, or else `KafkaServer`.
    pub fn server_section(&self, listener: &str) -> Result<Option<JaasConfig>, JaasError> {
        match self.section(&format!("{}.KafkaServer", listener.to_lowercase()))? {
            None => self.section("KafkaServer"),
            section => Ok(section),
        }
    }
}

#[cfg(test)]
#[path = "jaas_test.rs"]
mod tests;

#[cfg(test)]
#[path = "jaas_prop.rs"]
mod props;
