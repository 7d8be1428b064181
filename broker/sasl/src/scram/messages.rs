//! The parsers of SCRAM's four messages. An error describes the problem and never quotes the message.

use crate::encoding::from_base64;
use crate::gs2;

type Parsed<T> = Result<T, &'static str>;

/// The longest first message of a client. The server keeps it until the exchange ends.
const CLIENT_FIRST_BYTES_MAX: usize = 16 << 10;

/// The comma-separated attributes of a message.
struct Attributes<'a>(std::str::Split<'a, char>);

impl<'a> Attributes<'a> {
    fn of(message: &'a str) -> Attributes<'a> {
        Attributes(message.split(','))
    }

    /// The value of the next attribute, which must start with `prefix`.
    fn next(&mut self, prefix: &str) -> Option<&'a str> {
        self.0.next()?.strip_prefix(prefix)
    }

    fn nonce(&mut self) -> Parsed<&'a str> {
        self.next("r=")
            .filter(|nonce| !nonce.is_empty() && nonce.bytes().all(|byte| byte.is_ascii_graphic()))
            .ok_or("the nonce is missing or invalid")
    }

    /// Checks the remaining attributes, and returns the value of the last one called `name`.
    fn extension(self, name: &str) -> Parsed<Option<&'a str>> {
        let mut found = None;
        for extension in self.0 {
            let (key, value) = extension.split_once('=').ok_or("an extension has no value")?;
            let valid_key = !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_alphabetic());
            if !valid_key || value.is_empty() || value.contains('\0') {
                return Err("an extension is invalid");
            }
            if key == name {
                found = Some(value);
            }
        }
        Ok(found)
    }

    fn ignore_extensions(self) -> Parsed<()> {
        self.extension("").map(drop)
    }
}

/// The client's first message, after the GS2 header.
pub(super) struct ClientFirst<'a> {
    pub user: String,
    pub nonce: &'a str,
    pub token_auth: bool,
}

impl<'a> ClientFirst<'a> {
    pub fn parse(bare: &'a str) -> Parsed<ClientFirst<'a>> {
        if bare.len() > CLIENT_FIRST_BYTES_MAX {
            return Err("it is too long");
        }
        let mut attributes = Attributes::of(bare);
        let user =
            attributes.next("n=").and_then(gs2::unescape).ok_or("the user name is missing or invalid")?;
        let nonce = attributes.nonce()?;
        let token_auth =
            attributes.extension("tokenauth")?.is_some_and(|value| value.eq_ignore_ascii_case("true"));
        Ok(ClientFirst { user, nonce, token_auth })
    }
}

pub(super) struct ServerFirst<'a> {
    pub nonce: &'a str,
    pub salt: Vec<u8>,
    pub iterations: u64,
}

impl<'a> ServerFirst<'a> {
    pub fn parse(message: &'a str) -> Parsed<ServerFirst<'a>> {
        let mut attributes = Attributes::of(message);
        let nonce = attributes.nonce()?;
        let salt = attributes.next("s=").and_then(from_base64).ok_or("the salt is missing or invalid")?;
        let iterations = attributes.next("i=").and_then(|count| count.parse().ok());
        let iterations = iterations.ok_or("the iteration count is missing or invalid")?;
        attributes.ignore_extensions()?;
        Ok(ServerFirst { nonce, salt, iterations })
    }
}

pub(super) struct ClientFinal<'a> {
    /// The part of the message that the proof covers.
    pub without_proof: &'a str,
    pub nonce: &'a str,
    pub proof: Vec<u8>,
}

impl<'a> ClientFinal<'a> {
    /// Like Kafka, this checks only the encoding of the channel binding. It should repeat the GS2 header,
    /// which cannot change the outcome: it has no binding, and its authorization id must be the user's name.
    pub fn parse(message: &'a str) -> Parsed<ClientFinal<'a>> {
        let (without_proof, proof) = message.rsplit_once(",p=").ok_or("the proof is missing")?;
        let mut attributes = Attributes::of(without_proof);
        attributes.next("c=").and_then(from_base64).ok_or("the channel binding is missing or invalid")?;
        let nonce = attributes.nonce()?;
        attributes.ignore_extensions()?;
        Ok(ClientFinal { without_proof, nonce, proof: from_base64(proof).ok_or("the proof is invalid")? })
    }
}

pub(super) enum ServerFinal<'a> {
    Signature(Vec<u8>),
    Error(&'a str),
}

impl<'a> ServerFinal<'a> {
    pub fn parse(message: &'a str) -> Parsed<ServerFinal<'a>> {
        if let Some(error) = message.strip_prefix("e=") {
            return Ok(ServerFinal::Error(error));
        }
        let mut attributes = Attributes::of(message);
        let signature =
            attributes.next("v=").and_then(from_base64).ok_or("the signature is missing or invalid")?;
        attributes.ignore_extensions()?;
        Ok(ServerFinal::Signature(signature))
    }
}
