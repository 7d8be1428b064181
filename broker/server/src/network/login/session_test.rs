//! Tests the order of requests in a login, the end of a session, and re-authentication.

use super::*;
use model::security::{DelegationToken, ScramCredential, ScramMechanism, Secret};
use proptest::prelude::*;
use protocol::messages::list_groups::ListGroupsRequest;
use sasl::{JwtError, ValidJwt};

/// Every PLAIN user has the password `secret`. Every bearer token is alice's, and expires at 3 seconds.
struct Users;

impl Credentials for Users {
    fn plain_password(&self, _: &str) -> Option<Secret> {
        Some(Secret::new("secret".to_owned()))
    }

    fn scram_credential(&self, _: ScramMechanism, _: &str) -> Option<ScramCredential> {
        None
    }

    fn delegation_token(&self, _: &str) -> Option<(DelegationToken, Secret<Vec<u8>>)> {
        None
    }

    fn validate_bearer_token(&self, _: &str, _: i64) -> Result<ValidJwt, JwtError> {
        Ok(ValidJwt { subject: "alice".to_owned(), expires_ms: 3000 })
    }

    fn unknown_user_key(&self) -> Vec<u8> {
        Vec::new()
    }
}

const ALICE: &str = "\0alice\0secret";
const BEARER: &str = "n,,\x01auth=Bearer a.b.c\x01\x01";

struct Fixture {
    session: SaslSession,
    ms: u64,
}

fn frame<Q: Request>(version: i16, request: &Q) -> Bytes {
    Bytes::from(Frame::request(1, None, version, request).unwrap().concat()).slice(4..)
}

fn handshake(version: i16, mechanism: &str) -> Bytes {
    frame(version, &SaslHandshakeRequest { mechanism: mechanism.to_owned() })
}

fn authenticate(message: &'static str) -> Bytes {
    frame(2, &SaslAuthenticateRequest { auth_bytes: message.into() })
}

fn ordinary() -> Bytes {
    frame(0, &ListGroupsRequest::default())
}

fn response<Q: Request>(step: Step, version: i16) -> Q::Response {
    let (Step::Send(parts) | Step::LoggedIn(parts, _) | Step::Reject(Rejection { response: parts, .. })) =
        step
    else {
        panic!("no response");
    };
    Frame::decode_response::<Q>(Bytes::from(parts.concat()).slice(4..), version).unwrap().1
}

impl Fixture {
    fn new(reauth_ms: Option<u64>) -> Fixture {
        let enabled = [SaslMechanism::Plain, SaslMechanism::OAuthBearer];
        let enabled = enabled.map(|mechanism| EnabledMechanism { mechanism, reauth_ms });
        Fixture { session: SaslSession::new(enabled.into()), ms: 0 }
    }

    fn step(&mut self, frame: Bytes) -> Step {
        let now = Instant(0) + Duration::from_millis(self.ms);
        let inputs = Inputs { credentials: &Users, now, wall_ms: self.ms as i64, random: &[0; 32] };
        self.session.step(frame, &inputs)
    }

    fn log_in(&mut self, mechanism: &str, message: &'static str) -> SaslAuthenticateResponse {
        assert!(matches!(self.step(handshake(1, mechanism)), Step::Send(_)));
        response::<SaslAuthenticateRequest>(self.step(authenticate(message)), 2)
    }
}

#[test]
fn api_versions_is_served_only_a_few_times_before_the_handshake() {
    let mut fixture = Fixture::new(None);
    for _ in 0..API_VERSIONS_MAX {
        assert_eq!(fixture.step(frame(0, &ApiVersionsRequest::default())), Step::Serve);
    }
    assert!(matches!(fixture.step(frame(0, &ApiVersionsRequest::default())), Step::Reject(_)));
}

#[test]
fn api_versions_after_the_handshake_gets_an_error_before_the_connection_closes() {
    for version in [0, 3] {
        let mut fixture = Fixture::new(None);
        fixture.step(handshake(1, "PLAIN"));
        let step = fixture.step(frame(version, &ApiVersionsRequest::default()));
        assert!(matches!(step, Step::Reject(_)));
        assert_eq!(
            response::<ApiVersionsRequest>(step, version).error_code,
            ErrorCode::IllegalSaslState as i16
        );
    }
}

#[test]
fn unknown_mechanism_gets_the_enabled_ones() {
    let response = response::<SaslHandshakeRequest>(Fixture::new(None).step(handshake(1, "GSSAPI")), 1);
    assert_eq!(response.error_code, ErrorCode::UnsupportedSaslMechanism as i16);
    assert_eq!(response.mechanisms, ["PLAIN", "OAUTHBEARER"]);
}

#[test]
fn wrong_password_gets_the_error_of_kafka() {
    let response = Fixture::new(None).log_in("PLAIN", "\0alice\0guess");
    assert_eq!(response.error_code, ErrorCode::SaslAuthenticationFailed as i16);
    assert_eq!(response.error_message.unwrap(), "Authentication failed: Invalid username or password");
}

#[test]
fn handshake_version_0_is_followed_by_bare_messages() {
    let mut fixture = Fixture::new(None);
    fixture.step(handshake(0, "PLAIN"));
    let Step::LoggedIn(response, principal) = fixture.step(ALICE.into()) else { panic!() };
    assert_eq!((response.concat(), principal.name()), (vec![0; 4], "alice"));
    assert_eq!(fixture.step(ordinary()), Step::Serve);
}

#[test]
fn token_that_only_the_clock_skew_admits_gets_no_session() {
    let mut fixture = Fixture { ms: 3001, ..Fixture::new(None) };
    assert_eq!(fixture.log_in("OAUTHBEARER", BEARER).session_lifetime_ms, 0);
    assert!(matches!(fixture.step(ordinary()), Step::Reject(_)));
}

#[test]
fn session_ends_at_the_limit_or_when_the_token_expires() {
    for (limit, mechanism, message, lifetime_ms) in [
        (Some(5000), "PLAIN", ALICE, 5000),
        (Some(5000), "OAUTHBEARER", BEARER, 3000),
        (Some(2000), "OAUTHBEARER", BEARER, 2000),
        (None, "OAUTHBEARER", BEARER, 3000),
    ] {
        let mut fixture = Fixture::new(limit);
        assert_eq!(fixture.log_in(mechanism, message).session_lifetime_ms, lifetime_ms);
        fixture.ms = lifetime_ms as u64;
        assert_eq!(fixture.step(ordinary()), Step::Serve);
        fixture.ms += 1;
        assert!(matches!(fixture.step(ordinary()), Step::Reject(_)));
    }
}

#[test]
fn expired_session_may_reauthenticate_but_not_twice_in_a_second() {
    let mut fixture = Fixture::new(Some(5000));
    fixture.log_in("PLAIN", ALICE);
    fixture.ms = 9000;
    assert_eq!(fixture.log_in("PLAIN", ALICE).session_lifetime_ms, 5000);
    assert_eq!(fixture.step(ordinary()), Step::Serve);
    // The ordinary handler responds with ILLEGAL_SASL_STATE.
    assert_eq!(fixture.step(handshake(1, "PLAIN")), Step::Serve);
}

#[test]
fn reauthentication_cannot_change_the_principal_or_the_mechanism() {
    for (mechanism, message, error) in [
        (
            "PLAIN",
            "\0bob\0secret",
            "Cannot change principals during re-authentication from User.alice: User.bob",
        ),
        ("OAUTHBEARER", BEARER, "SASL mechanism 'OAUTHBEARER' requested by client is not supported"),
    ] {
        let mut fixture = Fixture::new(Some(5000));
        fixture.log_in("PLAIN", ALICE);
        assert!(fixture.log_in(mechanism, message).error_message.unwrap().starts_with(error));
    }
}

proptest! {
    #[test]
    fn ordinary_request_is_served_only_within_a_session(steps in prop::collection::vec((0..7usize, 0..3000u64), 0..12)) {
        let frames = [
            ordinary(),
            handshake(0, "PLAIN"),
            handshake(1, "PLAIN"),
            authenticate(ALICE),
            authenticate("\0alice\0guess"),
            ALICE.into(),
            frame(0, &ApiVersionsRequest::default()),
        ];
        let (mut fixture, mut valid_until) = (Fixture::new(Some(4000)), None);
        for (which, ms) in steps {
            fixture.ms += ms;
            match fixture.step(frames[which].clone()) {
                Step::LoggedIn(..) => {
                    prop_assert!(which == 3 || which == 5);
                    valid_until = Some(fixture.ms + 4000);
                }
                Step::Serve => prop_assert!(which == 6 || valid_until >= Some(fixture.ms)),
                Step::Send(_) => {}
                Step::Reject(_) => break,
            }
        }
    }
}
