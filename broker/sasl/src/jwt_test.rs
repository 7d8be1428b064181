//! Tests of JWT validation. OpenSSL signed the tokens in `testdata`, with keys that no longer exist.

use super::*;
use crate::fixture_test::*;
use ring::hmac;
use serde_json::json;

const JWKS: &str = include_str!("../testdata/jwks.json");
const TOKENS: &str = include_str!("../testdata/tokens.txt");

fn validate(token: &str) -> Result<String, JwtError> {
    rules().validate(token, &jwks(), NOW_MS).map(|jwt| jwt.subject)
}

/// Validates a token with one claim changed. `null` removes the claim.
fn with_claim(name: &str, value: Value) -> Result<String, JwtError> {
    let mut claims = claims();
    claims[name] = value;
    claims.as_object_mut().unwrap().retain(|_, value| !value.is_null());
    validate(&sign(&claims))
}

fn with_header(header: Value) -> Result<String, JwtError> {
    validate(&sign_with_header(&header, claims().to_string()))
}

fn parse(keys: Value) -> Result<Jwks, JwksError> {
    Jwks::parse(json!({ "keys": keys }).to_string().as_bytes())
}

fn invalid(claim: &str) -> Result<String, JwtError> {
    Err(JwtError::Claim(claim.to_owned()))
}

#[test]
fn every_algorithm_accepts_its_signature_and_no_other_payload() {
    let jwks = Jwks::parse(JWKS.as_bytes()).unwrap();
    assert_eq!((jwks.key_count(), TOKENS.lines().count()), (4, 9));
    for (algorithm, token) in TOKENS.lines().filter_map(|line| line.split_once(' ')) {
        let valid = ValidJwt { subject: "alice".to_owned(), expires_ms: 2_000_000 };
        assert_eq!(rules().validate(token, &jwks, NOW_MS), Ok(valid), "{algorithm}");
        let forged = token.replace(token.split('.').nth(1).unwrap(), &base64_url(claims().to_string()));
        assert_eq!(rules().validate(&forged, &jwks, NOW_MS), Err(JwtError::Signature), "{algorithm}");
    }
}

#[test]
fn signature_of_rfc_8037_is_verified() {
    let key = json!({"kty": "OKP", "crv": "Ed25519", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"});
    let token = "eyJhbGciOiJFZERTQSJ9.RXhhbXBsZSBvZiBFZDI1NTE5IHNpZ25pbmc.hgyY0il_MGCjP0JzlnLWG1PPOt7-09PGcvMg3AIbQR6d\
                 WbhijcNR4ki4iylGjg5BhVsPt9g7sVvpAr_MuM0KAg";
    assert_eq!(
        verified_payload(token, &parse(json!([key])).unwrap()),
        Ok("RXhhbXBsZSBvZiBFZDI1NTE5IHNpZ25pbmc")
    );
}

#[test]
fn cve_2026_33557_token_needs_a_signature_by_a_key_of_the_jwks() {
    let unsigned = |algorithm: &str| {
        let header = json!({"alg": algorithm, "kid": "k1"});
        format!("{}.{}", base64_url(header.to_string()), base64_url(claims().to_string()))
    };
    for algorithm in ["none", "None", ""] {
        assert_eq!(validate(&(unsigned(algorithm) + ".")), Err(JwtError::Algorithm(algorithm.to_owned())));
    }
    assert_eq!(validate(&(unsigned("EdDSA") + ".")), Err(JwtError::Signature));
    assert!(matches!(validate(&unsigned("EdDSA")), Err(JwtError::Malformed(_))));

    let public_key = from_base64_url(jwk()["x"].as_str().unwrap()).unwrap();
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &public_key), unsigned("HS256").as_bytes());
    let shared_secret = format!("{}.{}", unsigned("HS256"), base64_url(tag));
    assert_eq!(validate(&shared_secret), Err(JwtError::Algorithm("HS256".to_owned())));

    let own_key = sign_with_header(&json!({"alg": "EdDSA", "jwk": jwk()}), claims().to_string());
    for jwks in [Jwks::parse(JWKS.as_bytes()).unwrap(), Jwks::default()] {
        assert_eq!(rules().validate(&own_key, &jwks, NOW_MS), Err(JwtError::Signature));
    }
}

#[test]
fn cve_2026_110985_and_110952_issuer_and_audience_are_always_checked() {
    for issuer in ["https://issuer.example/", "https://issuer", ""] {
        assert_eq!(with_claim("iss", json!(issuer)), Err(JwtError::Issuer(issuer.to_owned())));
    }
    assert_eq!(with_claim("iss", Value::Null), invalid("iss"));
    for audience in [json!("kafka2"), json!([]), json!(["a", "b"]), json!([["kafka"]]), json!(true)] {
        assert_eq!(with_claim("aud", audience), Err(JwtError::Audience));
    }
    assert_eq!(with_claim("aud", Value::Null), invalid("aud"));
    assert!(with_claim("aud", json!(["a", "kafka"])).is_ok());
    let no_audiences = JwtRules { audiences: Some(Vec::new()), ..rules() };
    assert_eq!(no_audiences.validate(&sign(&claims()), &jwks(), NOW_MS), Err(JwtError::Audience));
}

#[test]
fn each_opt_out_skips_only_its_own_claim() {
    let issuer = JwtRules { issuer: None, ..rules() };
    let audience = JwtRules { audiences: None, ..rules() };
    for name in ["iss", "aud", "exp", "sub"] {
        let (mut other, mut absent) = (claims(), claims());
        other[name] = json!(" ");
        absent.as_object_mut().unwrap().remove(name);
        for token in [sign(&other), sign(&absent)] {
            let accepts = |rules: &JwtRules| rules.validate(&token, &jwks(), NOW_MS).is_ok();
            assert_eq!((accepts(&issuer), accepts(&audience)), (name == "iss", name == "aud"), "{name}");
        }
    }
    let both = JwtRules { audiences: None, ..issuer };
    assert!(both.validate(&sign(&claims()), &Jwks::default(), NOW_MS).is_err());
}

#[test]
fn times_are_checked_with_the_clock_skew() {
    assert!(with_claim("exp", json!(970.5)).is_ok());
    assert!(with_claim("exp", json!(1e300)).is_ok());
    assert_eq!(with_claim("exp", json!(970)), Err(JwtError::Expired));
    assert_eq!(with_claim("exp", Value::Null), invalid("exp"));
    assert_eq!(with_claim("exp", json!("2000")), invalid("exp"));
    assert!(with_claim("nbf", json!(1030)).is_ok());
    assert_eq!(with_claim("nbf", json!(1031)), Err(JwtError::NotYetValid));
    assert_eq!(with_claim("nbf", json!("now")), invalid("nbf"));
}

#[test]
fn subject_comes_from_the_configured_claim() {
    for subject in [Value::Null, json!(" "), json!(1)] {
        assert_eq!(with_claim("sub", subject), invalid("sub"));
    }
    let mut claims = claims();
    claims["email"] = json!("alice@example.com");
    let rules = JwtRules { subject_claim: "email".to_owned(), ..rules() };
    assert_eq!(rules.validate(&sign(&claims), &jwks(), NOW_MS).unwrap().subject, "alice@example.com");
}

#[test]
fn header_selects_the_key() {
    assert!(with_header(json!({"alg": "EdDSA"})).is_ok());
    assert_eq!(with_header(json!({"alg": "EdDSA", "kid": "k2"})), Err(JwtError::UnknownKey("k2".to_owned())));
    assert_eq!(with_header(json!({"alg": "ES256", "kid": "k1"})), Err(JwtError::Signature));
    assert!(matches!(with_header(json!({"alg": "EdDSA", "crit": ["b64"]})), Err(JwtError::Malformed(_))));
}

#[test]
fn key_verifies_only_its_own_algorithm() {
    let mut key = serde_json::from_str::<Value>(JWKS).unwrap()["keys"][0].take();
    key["alg"] = json!("PS256");
    let jwks = parse(json!([key])).unwrap();
    let valid = |line: &&str| rules().validate(&line[6..], &jwks, NOW_MS).is_ok();
    assert_eq!(TOKENS.lines().filter(valid).map(|line| &line[..5]).collect::<Vec<_>>(), ["PS256"]);
}

#[test]
fn a_key_may_have_base64_padding() {
    let mut key = jwk();
    key["x"] = json!(format!("{}=", key["x"].as_str().unwrap()));
    assert_eq!(parse(json!([key])), Ok(jwks()));
}

#[test]
fn jwks_skips_keys_that_cannot_verify() {
    let changed = |name: &str, value: Value| {
        let mut key = jwk();
        key[name] = value;
        key
    };
    let mut keys = vec![
        changed("use", json!("enc")),
        changed("key_ops", json!(["encrypt"])),
        changed("crv", json!("X25519")),
        json!({"kty": "oct", "k": "c2VjcmV0"}),
        json!({"kty": "RSA", "n": base64_url([0xff; 128]), "e": "AQAB"}),
        json!(1),
    ];
    assert_eq!((parse(json!(keys)), parse(json!([]))), (Ok(Jwks::default()), Ok(Jwks::default())));
    assert!(parse(Value::Null).is_err());
    keys.push(jwk());
    assert_eq!(parse(json!(keys)), Ok(jwks()));
    assert!(parse(json!(vec![jwk(); 1001])).unwrap_err().to_string().contains("more than 1000"));
}
