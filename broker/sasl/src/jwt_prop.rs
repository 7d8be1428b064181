//! Fuzzing of tokens, of their claims and of JWKS documents.

use super::*;
use crate::fixture_test::*;
use crate::fuzz_prop::{fuzz, fuzz_text};

const JWKS: &str = include_str!("../testdata/jwks.json");

fn tokens() -> Vec<&'static str> {
    include_str!("../testdata/tokens.txt").lines().map(|line| &line[6..]).collect()
}

#[test]
fn fuzz_token() {
    let (jwks, tokens) = (Jwks::parse(JWKS.as_bytes()).unwrap(), tokens());
    fuzz_text(&tokens, |token| {
        assert_eq!(rules().validate(token, &jwks, NOW_MS).is_ok(), tokens.contains(&token));
    });
}

#[test]
fn fuzz_claims() {
    let valid = r#"{"iss":"https://issuer.example","aud":["a","kafka"],"sub":"alice","exp":2e3,"nbf":-1}"#;
    fuzz(&[valid], |payload| {
        let Some(claims) = json_object(&base64_url(payload)) else { return };
        if let Ok(jwt) = rules().check_claims(&claims, NOW_MS) {
            assert_eq!(claims["iss"], "https://issuer.example");
            assert!(claims["aud"].to_string().contains("\"kafka\""));
            assert!(jwt.expires_ms > NOW_MS - rules().clock_skew_ms && !jwt.subject.is_empty());
        }
    });
}

#[test]
fn fuzz_jwks() {
    let foreign = sign_with_header(&serde_json::json!({"alg": "EdDSA"}), claims().to_string());
    let tokens = tokens();
    fuzz(&[JWKS], |document| {
        let Ok(jwks) = Jwks::parse(document) else { return };
        assert_eq!(rules().validate(&foreign, &jwks, NOW_MS), Err(JwtError::Signature));
        let result = rules().validate(tokens[document.len() % tokens.len()], &jwks, NOW_MS);
        assert!(matches!(result, Ok(_) | Err(JwtError::Signature | JwtError::UnknownKey(_))));
    });
}
