//! The names that most pages use.

pub(crate) use crate::context::{CLIENT_ID, Context};
pub(crate) use crate::error::{PageError, Result};
pub(crate) use crate::extract::{Form, Path, Query};
pub(crate) use crate::ui::chart::{Chart, Unit};
pub(crate) use crate::ui::confirm::{Confirm, Confirmed};
pub(crate) use crate::ui::page::{Page, Redirect};
pub(crate) use crate::ui::paging::{Pager, Paging};
pub(crate) use crate::ui::{filters, format};
pub(crate) use crate::url;
pub(crate) use askama::Template;
pub(crate) use axum::Router;
pub(crate) use axum::http::StatusCode;
pub(crate) use axum::response::{IntoResponse, Response};
pub(crate) use axum::routing::{get, post};
pub(crate) use serde::Deserialize;
