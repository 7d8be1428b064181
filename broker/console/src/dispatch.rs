//! The path of a request: the checks, the login, its route, the layout and the security headers.
//!
//! A page of another site may link to the console, and do nothing else with it:
//!
//! * `Host` must be a name of this node, as for every route.
//! * A GET changes nothing. Unless it opens a page in a browser window, it must come from the console.
//! * Any other method must have the console as its `Origin`. Browsers send that header with every POST and
//!   let no page forge it, so forms need no token.
//!
//! The response to a client that has not logged in closes its connection.

use crate::cookie::Cookie;
use crate::login::{self, Logins};
use crate::prelude::*;
use crate::ui::layout::{self, Viewer};
use crate::ui::page::Flash;
use crate::{assets, overview};
use axum::extract::Request;
use axum::http::header::{
    ACCEPT, CACHE_CONTROL, CONNECTION, CONTENT_LENGTH, CONTENT_SECURITY_POLICY, ORIGIN, REFERRER_POLICY,
};
use axum::http::{HeaderMap, HeaderValue, Method};
use http::{BoxFuture, Frontend, Gateway};
use tokio::sync::OnceCell;
use tower_service::Service as _;

/// Only the console's own files may style a page or run in it, and no other page may frame it.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
    connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// The web console of one node. It has no task, and builds its routes for the first request.
#[derive(Default)]
pub struct Console {
    logins: Logins,
    router: OnceCell<Router>,
}

impl Console {
    async fn dispatch(&self, gateway: &Gateway, mut request: Request) -> Result<Response> {
        check_site(gateway, request.method(), request.headers())?;
        let path = request.uri().path().to_owned();
        if path == "/" {
            return Ok(Redirect::to(url::ROOT).into_response());
        }
        if let Some(asset) = assets::respond(&path) {
            return Ok(asset);
        }
        gateway.check_open()?;
        match path.as_str() {
            login::LOGIN_PATH => return self.logins.form(gateway, request).await,
            login::LOGOUT_PATH if request.method() == Method::POST => {
                return Ok(self.logins.log_out(gateway, request.headers()));
            }
            _ => {}
        }
        let Some(login) = self.logins.resume(gateway, request.headers()).await else {
            return Ok(login::redirect(request.method(), request.uri()));
        };
        let flash = Cookie::flash(gateway).read(request.headers());
        let viewer = Viewer::new(&login.session, login.has_cookie, path, flash);
        request.extensions_mut().insert(Context::new(login.session));
        let mut router = self.router.get_or_init(|| async { routes() }).await.clone();
        let Ok(mut response) = router.call(request).await;
        response.extensions_mut().insert(viewer);
        Ok(response)
    }
}

impl Frontend for Console {
    /// `/` is also a route of the schema registry. Only browsers begin `Accept` with both HTML and XHTML.
    fn serves(&self, request: &Request) -> bool {
        let is_browser = |accept: &HeaderValue| accept.as_bytes().starts_with(b"text/html,application/xhtml");
        match request.uri().path() {
            "/" => request.method() == Method::GET && request.headers().get(ACCEPT).is_some_and(is_browser),
            path => url::is_within(path, url::ROOT),
        }
    }

    fn respond(&self, gateway: Gateway, request: Request) -> BoxFuture<'_, Response> {
        Box::pin(async move { finish(&gateway, self.dispatch(&gateway, request).await.into_response()) })
    }
}

fn routes() -> Router {
    let wrong_method = async || PageError::new(StatusCode::METHOD_NOT_ALLOWED, "This address is not a page.");
    overview::routes()
        .merge(crate::balance::routes())
        .merge(crate::brokers::routes())
        .merge(crate::clients::routes())
        .merge(crate::connectors::routes())
        .merge(crate::copies::routes())
        .merge(crate::diagnosis::routes())
        .merge(crate::doctor::routes())
        .merge(crate::groups::routes())
        .merge(crate::reassignments::routes())
        .merge(crate::records::routes())
        .merge(crate::transactions::routes())
        .merge(crate::schemas::routes())
        .merge(crate::security::routes())
        .merge(crate::topics::routes())
        .layer(axum::Extension(crate::once::Once::new()))
        .method_not_allowed_fallback(wrong_method)
        .fallback(async || PageError::not_found("The console has no page at this address."))
}

fn check_site(gateway: &Gateway, method: &Method, headers: &HeaderMap) -> Result<()> {
    gateway.check_host(headers)?;
    let is_read = method == Method::GET || method == Method::HEAD;
    if is_read && headers.get("sec-fetch-dest").is_some_and(|destination| destination == "document") {
        return Ok(());
    }
    if !is_read && !headers.contains_key(ORIGIN) {
        return Err(PageError::forbidden(
            "A change must come from a page of the console: Origin is missing.",
        ));
    }
    Ok(gateway.check_origin(headers)?)
}

/// Puts a page into the layout, and adds the headers of every response.
fn finish(gateway: &Gateway, mut response: Response) -> Response {
    let viewer = response.extensions_mut().remove::<Viewer>();
    if let Some(page) = response.extensions_mut().remove::<Page>() {
        *response.body_mut() = layout::render(&page, viewer.as_ref()).into();
        // The router has set the length of the empty body.
        response.headers_mut().remove(CONTENT_LENGTH);
        if viewer.as_ref().is_some_and(|viewer| viewer.flash.is_some()) {
            Cookie::flash(gateway).remove(&mut response);
        }
    }
    if let Some(Flash(text)) = response.extensions_mut().remove() {
        Cookie::flash(gateway).set(&mut response, &text);
    }
    let headers = response.headers_mut();
    headers.insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
    // With `no-referrer`, a browser would send `Origin: null` with the console's own forms.
    headers.insert(REFERRER_POLICY, HeaderValue::from_static("same-origin"));
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    if viewer.is_none() {
        headers.insert(CONNECTION, HeaderValue::from_static("close"));
    }
    response
}
