//! Handler arguments for the path, the query string and a form. Unlike axum's, they reject with a page.

use crate::error::{PageError, Result};
use axum::extract::{FromRequest, FromRequestParts, Request};
use axum::http::request::Parts;
use http::RequestBody;
use serde::de::DeserializeOwned;

/// Maximum number of fields in a form. It bounds the memory of a form that is parsed into a list.
const FORM_FIELDS_MAX: usize = 100_000;

/// The percent-decoded parameters of the path, such as `Path<String>` or `Path<(String, i32)>`.
pub(crate) struct Path<T>(pub T);

impl<T: DeserializeOwned + Send, S: Send + Sync> FromRequestParts<S> for Path<T> {
    type Rejection = PageError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Path<T>> {
        let path = axum::extract::Path::from_request_parts(parts, state).await;
        path.map(|path| Path(path.0)).map_err(|rejection| PageError::not_found(rejection.body_text()))
    }
}

/// The query string, as a struct or as `Vec<(String, String)>`.
pub(crate) struct Query<T>(pub T);

impl<T: DeserializeOwned, S: Sync> FromRequestParts<S> for Query<T> {
    type Rejection = PageError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Query<T>> {
        let query = axum::extract::Query::try_from_uri(&parts.uri);
        query.map(|query| Query(query.0)).map_err(|rejection| PageError::bad_request(rejection.body_text()))
    }
}

/// A URL-encoded form, as a struct or as `Vec<(String, String)>`. It must be the last argument of a handler.
pub(crate) struct Form<T>(pub T);

impl<T: DeserializeOwned, S: Sync> FromRequest<S> for Form<T> {
    type Rejection = PageError;

    async fn from_request(request: Request, state: &S) -> Result<Form<T>> {
        let body = RequestBody::from_request(request, state).await?;
        if body.iter().filter(|byte| **byte == b'&').count() >= FORM_FIELDS_MAX {
            return Err(PageError::bad_request(format!("A form may have {FORM_FIELDS_MAX} fields.")));
        }
        let form = serde_urlencoded::from_bytes(&body);
        form.map(Form).map_err(|cause| PageError::bad_request(format!("The form is invalid: {cause}.")))
    }
}
