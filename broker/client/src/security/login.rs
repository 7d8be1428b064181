//! One SASL login: SaslHandshake, then SaslAuthenticate until the mechanism has finished.
//!
//! Both requests have version 1, which Kafka supports since 2.2, so no ApiVersions precedes them.

use super::{OpenError, Security};
use crate::environment::ClientRuntime;
use bytes::Bytes;
use model::security::SaslMechanism;
use model::text::escape;
use model::time::{Duration, Instant};
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use protocol::{ErrorCode, Frame, Request};
use sasl::ClientStep;

const VERSION: i16 = 1;
/// The correlation ID of all requests of a login. Only one of them is in flight at a time.
const CORRELATION_ID: i32 = i32::MAX;
/// The share of a session after which the client logs in again.
const RENEW_PERCENT: u32 = 80;
/// A longer session is renewed as if it had this length.
const SESSION_MAX: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// The connection on which a login takes place.
pub(crate) trait Transport: Send {
    /// Writes a request, and returns its response without the length prefix.
    fn round_trip(
        &mut self,
        correlation_id: i32,
        frame: Vec<Bytes>,
    ) -> impl Future<Output = Result<Bytes, OpenError>> + Send;
}

/// Logs in, if `security` has credentials. Returns the time at which to log in again, if the session expires.
pub(crate) async fn log_in(
    runtime: &ClientRuntime,
    security: &Security,
    client_id: &str,
    transport: &mut impl Transport,
) -> Result<Option<Instant>, OpenError> {
    let Some(credentials) = &security.credentials else { return Ok(None) };
    let mechanism = credentials.mechanism();
    let (mut client, mut message) = credentials.start(runtime).await?;
    let handshake = SaslHandshakeRequest { mechanism: mechanism.name().to_owned() };
    check_handshake(mechanism, &call(transport, client_id, VERSION, &handshake).await?)?;
    let rejected = |why: &str| {
        credentials.rejected();
        OpenError::rejected(format!("the {mechanism} login failed: {}", escape(why)))
    };
    loop {
        // The broker starts the session later than this.
        let sent_at = runtime.now();
        let request = SaslAuthenticateRequest { auth_bytes: message.into() };
        let response = call(transport, client_id, VERSION, &request).await?;
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => {}
            code => return Err(rejected(response.error_message.as_deref().unwrap_or(code.description()))),
        }
        match client.step(&response.auth_bytes).map_err(|error| rejected(&error.to_string()))? {
            ClientStep::Send(next) => message = next,
            ClientStep::Done => {
                credentials.accepted(&client);
                let session_ms = u64::try_from(response.session_lifetime_ms).ok().filter(|ms| *ms > 0);
                let session = session_ms.map(|ms| Duration::from_millis(ms).min(SESSION_MAX));
                return Ok(session.map(|session| sent_at + session * RENEW_PERCENT / 100));
            }
        }
    }
}

fn check_handshake(mechanism: SaslMechanism, response: &SaslHandshakeResponse) -> Result<(), OpenError> {
    Err(OpenError::rejected(match ErrorCode::from_code(response.error_code) {
        ErrorCode::None => return Ok(()),
        ErrorCode::UnsupportedSaslMechanism => format!(
            "the listener does not accept {mechanism}: set sasl.mechanism to one of [{}]",
            escape(&response.mechanisms.join(", "))
        ),
        ErrorCode::IllegalSaslState => {
            "the listener expects no SASL login: set security.protocol to PLAINTEXT or SSL".to_owned()
        }
        code => format!("the broker rejected SaslHandshake: {code:?}"),
    }))
}

/// Sends one request of the setup, and decodes its response.
pub(crate) async fn call<Q: Request>(
    transport: &mut impl Transport,
    client_id: &str,
    version: i16,
    request: &Q,
) -> Result<Q::Response, OpenError> {
    let frame =
        Frame::request(CORRELATION_ID, Some(client_id), version, request).map_err(OpenError::rejected)?;
    let response = transport.round_trip(CORRELATION_ID, frame).await?;
    match Frame::decode_response::<Q>(response, version) {
        Ok((CORRELATION_ID, response)) => Ok(response),
        _ => {
            Err(OpenError::Interrupted(format!("invalid response to {:?}: is it a Kafka listener?", Q::KEY)))
        }
    }
}
