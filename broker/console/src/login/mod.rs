//! The login form, for listeners with SASL.
//!
//! The form's values become an `Authorization` header, which a session keeps. Each request of the session
//! logs in with that header as a REST request would. So a changed password, a deleted user and an expired
//! token end the session, and the listener's limits and audit log apply. Requests in progress, such as a
//! download, end with their session.

mod sessions;

use crate::cookie::Cookie;
use crate::prelude::*;
use axum::body::HttpBody;
use axum::extract::{FromRequest, Request};
use axum::http::header::AUTHORIZATION;
use axum::http::{HeaderMap, Method, Uri};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{Gateway, Session};
use model::security::Secret;
use sessions::{SessionId, Sessions};
use sync::Locked;

pub(crate) const LOGIN_PATH: &str = "/console/login";
pub(crate) const LOGOUT_PATH: &str = "/console/logout";

/// Maximum size of the form, and so of a session. A REST client has as much for its headers.
const FORM_BYTES_MAX: u64 = 16 << 10;

/// The logins of one node.
pub(crate) struct Logins(Locked<Sessions>);

/// A request that has logged in.
pub(crate) struct Login {
    pub session: Session,
    /// Whether the user logged in with the form, and so can log out.
    pub has_cookie: bool,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Credentials {
    user: String,
    password: String,
    token: String,
}

#[derive(Deserialize)]
struct Destination {
    next: Option<String>,
}

#[derive(Template)]
#[template(path = "ui/login.html")]
struct LoginForm<'a> {
    user: &'a str,
    takes_password: bool,
    takes_token: bool,
    uses_tls: bool,
}

impl Default for Logins {
    fn default() -> Logins {
        Logins(Locked::new(Sessions::default()))
    }
}

impl Logins {
    /// Logs a request in with its session, its `Authorization` header or its connection.
    pub async fn resume(&self, gateway: &Gateway, headers: &HeaderMap) -> Option<Login> {
        let node = gateway.node().clone();
        if let Some(id) = session_id(gateway, headers)
            && let Some((header, login)) = self.0.with(|sessions| sessions.resume(id, move || node.now()))
        {
            let session = gateway.log_in(headers, Some(header.expose().as_bytes()), login).await;
            if session.is_err() {
                self.0.with(|sessions| sessions.remove(id));
            }
            return Some(Login { session: session.ok()?, has_cookie: true });
        }
        let header = headers.get(AUTHORIZATION).map(|header| header.as_bytes());
        Some(Login {
            session: gateway.log_in(headers, header, http::Login::default()).await.ok()?,
            has_cookie: false,
        })
    }

    /// Shows the form, or starts a session with its values.
    pub async fn form(&self, gateway: &Gateway, request: Request) -> Result<Response> {
        let headers = request.headers().clone();
        let next = Redirect::to(destination(request.uri()));
        let Err(challenges) = gateway.log_in(&headers, None, http::Login::default()).await else {
            return Ok(next.into_response());
        };
        let page = |user| {
            let offers = |scheme| challenges.iter().any(|challenge| challenge.starts_with(scheme));
            let (takes_password, takes_token) = (offers("Basic"), offers("Bearer"));
            Page::new(
                "Log in",
                &LoginForm { user, takes_password, takes_token, uses_tls: gateway.uses_tls() },
            )
        };
        if request.method() != Method::POST {
            return Ok(page("").into_response());
        }
        if request.body().size_hint().upper().is_none_or(|bytes| bytes > FORM_BYTES_MAX) {
            let message = format!("The login form must have a length of at most {FORM_BYTES_MAX} bytes.");
            return Err(PageError::new(StatusCode::PAYLOAD_TOO_LARGE, message));
        }
        let Form(credentials) = Form::<Credentials>::from_request(request, &()).await?;
        let (header, rejection) = match credentials.token.trim() {
            "" => {
                let pair = STANDARD.encode(format!("{}:{}", credentials.user, credentials.password));
                (format!("Basic {pair}"), "The user name or the password is wrong.")
            }
            token => (format!("Bearer {token}"), "The token is invalid or has expired."),
        };
        let Ok(session) = gateway.log_in(&headers, Some(header.as_bytes()), http::Login::default()).await
        else {
            return Ok(page(&credentials.user)
                .error(rejection)
                .status(StatusCode::FORBIDDEN)
                .into_response());
        };
        let node = gateway.node();
        let (id, previous) = (SessionId::new([node.draw(), node.draw()]), session_id(gateway, &headers));
        self.0.with(|sessions| {
            previous.inspect(|previous| sessions.remove(*previous));
            sessions.insert(id, session.identity().principal.clone(), Secret::new(header), node.now());
        });
        let mut response = next.into_response();
        Cookie::session(gateway).set(&mut response, &id.to_string());
        Ok(response)
    }

    pub fn log_out(&self, gateway: &Gateway, headers: &HeaderMap) -> Response {
        if let Some(id) = session_id(gateway, headers) {
            self.0.with(|sessions| sessions.remove(id));
        }
        let mut response = Redirect::to(LOGIN_PATH).into_response();
        Cookie::session(gateway).remove(&mut response);
        response
    }
}

/// Sends a client that has not logged in to the form, which then returns to the requested page.
pub(crate) fn redirect(method: &Method, uri: &Uri) -> Response {
    let target = uri.path_and_query().filter(|target| method == Method::GET && *target != url::ROOT);
    let query = target.map(|target| ("next", target.as_str()));
    Redirect::to(url::with_query(LOGIN_PATH, query.as_slice())).into_response()
}

/// The page to show after the login. It is always one of the console's.
fn destination(uri: &Uri) -> String {
    let next = axum::extract::Query::<Destination>::try_from_uri(uri).ok().and_then(|query| query.0.next);
    let is_own =
        |next: &String| next.starts_with("/console/") && next.bytes().all(|it| it.is_ascii_graphic());
    next.filter(is_own).unwrap_or_else(|| url::ROOT.to_owned())
}

fn session_id(gateway: &Gateway, headers: &HeaderMap) -> Option<SessionId> {
    SessionId::parse(&Cookie::session(gateway).read(headers)?)
}
