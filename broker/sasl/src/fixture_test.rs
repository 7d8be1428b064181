//! The users, keys and exchanges that this crate's tests share.

use crate::encoding::{encode, from_base64};
use crate::*;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use model::security::{DelegationToken, KafkaPrincipal, ScramCredential, ScramMechanism, Secret};
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub const NOW_MS: i64 = 1_000_000;
pub const TOKEN_ID: &str = "token-1";

// The exchange of RFC 7677, section 3, in which `user` has the password `pencil`.
pub const CLIENT_NONCE: &str = "rOprNGfwEbeRWgbNEkqO";
pub const SERVER_NONCE: &str = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
pub const SALT: &str = "W22ZaJ0SNY7soEsUEjb6gQ==";
pub const CLIENT_FIRST: &str = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO";
pub const SERVER_FIRST: &str =
    "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
pub const CLIENT_FINAL: &str = "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,\
                                p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
pub const SERVER_FINAL: &str = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";

pub fn secret(text: &str) -> Secret {
    Secret::new(text.to_owned())
}

#[derive(Default)]
pub struct Users {
    pub plain: BTreeMap<String, Secret>,
    pub scram: BTreeMap<(ScramMechanism, String), ScramCredential>,
    pub token: Option<DelegationToken>,
    pub jwks: Jwks,
}

impl Users {
    /// `user` with the password `pencil`, a delegation token of `owner`, and the key of [`sign`].
    pub fn example() -> Users {
        let token = DelegationToken {
            id: TOKEN_ID.to_owned(),
            owner: KafkaPrincipal::user("owner"),
            requester: KafkaPrincipal::user("requester"),
            renewers: Vec::new(),
            issued_ms: 0,
            expires_ms: NOW_MS + 1,
            expires_ms_max: NOW_MS + 2,
        };
        let mut users = Users { token: Some(token), jwks: jwks(), ..Users::default() };
        users.add("user", "pencil");
        users
    }

    pub fn add(&mut self, user: &str, password: &str) {
        self.plain.insert(user.to_owned(), secret(password));
        for mechanism in ScramMechanism::ALL {
            let credential =
                scram::credential_from_password(mechanism, password, &from_base64(SALT).unwrap(), 4096);
            self.scram.insert((mechanism, user.to_owned()), credential);
        }
    }
}

pub fn token_hmac() -> Secret<Vec<u8>> {
    scram::token_hmac(&secret("cluster key"), TOKEN_ID)
}

impl Credentials for Users {
    fn plain_password(&self, user: &str) -> Option<Secret> {
        self.plain.get(user).cloned()
    }

    fn scram_credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential> {
        self.scram.get(&(mechanism, user.to_owned())).cloned()
    }

    fn delegation_token(&self, id: &str) -> Option<(DelegationToken, Secret<Vec<u8>>)> {
        Some((self.token.clone().filter(|token| token.id == id)?, token_hmac()))
    }

    fn validate_bearer_token(&self, token: &str, now_ms: i64) -> Result<ValidJwt, JwtError> {
        rules().validate(token, &self.jwks, now_ms)
    }

    fn unknown_user_key(&self) -> Vec<u8> {
        b"cluster id".to_vec()
    }
}

pub fn scram_login(
    mechanism: ScramMechanism,
    user: &str,
    password: &str,
    token_auth: bool,
) -> ClientCredentials {
    ClientCredentials::Scram { mechanism, user: user.to_owned(), password: secret(password), token_auth }
}

/// Runs a whole exchange between this crate's client and server.
pub fn log_in(users: &Users, credentials: &ClientCredentials) -> Result<Login, Failure> {
    let mut server = SaslServer::new(credentials.mechanism(), &[1; 32]);
    let (mut client, mut message) = SaslClient::start(credentials, &[2; 32]);
    loop {
        match server.step(&message, users, NOW_MS) {
            ServerStep::Challenge(challenge) => match client.step(&challenge) {
                Ok(ClientStep::Send(next)) => message = next,
                other => panic!("the client did not respond to a challenge: {other:?}"),
            },
            ServerStep::Done { response, login } => {
                assert_eq!(client.step(&response), Ok(ClientStep::Done));
                return Ok(login);
            }
            ServerStep::Failed(failure) => return Err(failure),
        }
    }
}

#[track_caller]
pub fn failure(step: ServerStep) -> Failure {
    match step {
        ServerStep::Failed(failure) => failure,
        other => panic!("the server did not fail: {other:?}"),
    }
}

pub fn rules() -> JwtRules {
    JwtRules {
        issuer: Some("https://issuer.example".to_owned()),
        audiences: Some(vec!["other".to_owned(), "kafka".to_owned()]),
        subject_claim: "sub".to_owned(),
        clock_skew_ms: 30_000,
    }
}

pub fn base64_url(bytes: impl AsRef<[u8]>) -> String {
    encode(&URL_SAFE_NO_PAD, bytes.as_ref())
}

fn key_pair() -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[7; 32]).unwrap()
}

/// The public key of [`sign`].
pub fn jwk() -> Value {
    json!({"kty": "OKP", "crv": "Ed25519", "kid": "k1", "x": base64_url(key_pair().public_key())})
}

pub fn jwks() -> Jwks {
    Jwks::parse(json!({"keys": [jwk()]}).to_string().as_bytes()).unwrap()
}

/// Claims that [`rules`] accepts at [`NOW_MS`].
pub fn claims() -> Value {
    json!({"iss": "https://issuer.example", "aud": "kafka", "sub": "alice", "exp": 2000})
}

pub fn sign_with_header(header: &Value, payload: impl AsRef<[u8]>) -> String {
    let signed = format!("{}.{}", base64_url(header.to_string()), base64_url(payload));
    format!("{signed}.{}", base64_url(key_pair().sign(signed.as_bytes())))
}

pub fn sign(claims: &Value) -> String {
    sign_with_header(&json!({"alg": "EdDSA", "kid": "k1"}), claims.to_string())
}
