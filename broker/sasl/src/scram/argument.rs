//! The `--add-scram` argument of `kafka-storage format`: `SCRAM-SHA-256=[name=alice,password=secret]`.

use super::keys::{self, ITERATIONS_DEFAULT};
use crate::Random;
use crate::encoding::from_base64;
use model::security::{ScramCredential, ScramMechanism};

/// One user's credential for one mechanism.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScramUser {
    /// The user's name.
    pub name: String,
    /// The mechanism.
    pub mechanism: ScramMechanism,
    /// The credential to store.
    pub credential: ScramCredential,
}

/// An invalid `--add-scram` argument. The message never quotes the argument, which contains a password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid --add-scram argument: {0}")]
pub struct ArgumentError(&'static str);

/// Parses the argument and computes the credential. `random` gives the salt, unless the argument has one.
pub fn parse_add_scram(argument: &str, random: &Random) -> Result<ScramUser, ArgumentError> {
    parse(argument.trim(), random).map_err(ArgumentError)
}

fn parse(argument: &str, random: &Random) -> Result<ScramUser, &'static str> {
    let (mechanism, fields) = argument
        .strip_suffix(']')
        .and_then(|argument| argument.split_once("=["))
        .ok_or("write it as 'SCRAM-SHA-256=[name=alice,password=secret]'")?;
    let mechanism =
        ScramMechanism::from_name(mechanism).ok_or("the mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512")?;
    let [name, password, salted_password, salt, iterations] = split_fields(fields)?;

    let name = name.filter(|name| !name.is_empty()).ok_or("the name is missing")?.to_owned();
    let iterations = iterations.map_or(Some(ITERATIONS_DEFAULT), |count| count.parse().ok());
    let iterations = iterations
        .filter(|count| ScramMechanism::ITERATIONS.contains(count))
        .ok_or("iterations must be a number from 4096 to 16384")?;
    let salt = salt.map(|salt| from_base64(salt).ok_or("the salt is not base 64")).transpose()?;
    let credential = match (password, salted_password) {
        (Some(""), _) => return Err("the password is empty"),
        (Some(password), _) => {
            let salt = salt.unwrap_or_else(|| keys::new_salt(random));
            keys::credential_from_password(mechanism, password, &salt, iterations)
        }
        (None, Some(salted)) => {
            let salt = salt.ok_or("saltedpassword needs a salt")?;
            let salted = from_base64(salted).ok_or("saltedpassword is not base 64")?;
            keys::credential_from_salted_password(mechanism, &salted, &salt, iterations)
        }
        (None, None) => return Err("it needs a password or a saltedpassword"),
    };
    Ok(ScramUser { name, mechanism, credential })
}

const KEYS: [&str; 5] = ["name", "password", "saltedpassword", "salt", "iterations"];

/// The values of [`KEYS`]. Unlike in Kafka, a value in double quotes may contain commas.
fn split_fields(mut rest: &str) -> Result<[Option<&str>; 5], &'static str> {
    let mut values = [None; 5];
    while !rest.is_empty() {
        let (index, after) = rest
            .split_once('=')
            .and_then(|(key, after)| Some((KEYS.iter().position(|known| *known == key.trim_start())?, after)))
            .ok_or(
                "the keys are name, password, saltedpassword, salt and iterations; \
                 put a value that contains a comma in double quotes",
            )?;
        let quoted = after
            .strip_prefix('"')
            .and_then(|inner| inner.split_once("\",").or_else(|| Some((inner.strip_suffix('"')?, ""))));
        let (value, remainder) = quoted.or_else(|| after.split_once(',')).unwrap_or((after, ""));
        (values[index], rest) = (Some(value), remainder);
    }
    Ok(values)
}

#[cfg(test)]
#[path = "argument_test.rs"]
mod tests;
