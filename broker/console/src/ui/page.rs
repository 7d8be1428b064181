//! What a handler returns: a page, or a redirect after a change.

use crate::error::PageError;
use askama::Template;
use axum::http::StatusCode;
use axum::http::header::{CONTENT_TYPE, LOCATION};
use axum::response::{IntoResponse, Response};
use std::fmt::Display;

/// Maximum length of a message after a redirect. Percent-encoded, it must fit into a cookie of 4 KiB.
const FLASH_BYTES_MAX: usize = 1024;

/// A link with the CSS class that says how to show it.
#[derive(Clone)]
pub(super) struct Link {
    pub label: String,
    pub href: String,
    pub class: &'static str,
}

impl Link {
    fn new(label: impl Display, href: impl Display, class: &'static str) -> Link {
        Link { label: label.to_string(), href: href.to_string(), class }
    }
}

/// The content of a page and the parts of its header. The dispatcher puts it into the layout.
#[derive(Clone, Default)]
pub(crate) struct Page {
    pub(super) title: String,
    pub(super) subtitle: String,
    /// HTML.
    pub(super) content: String,
    pub(super) crumbs: Vec<Link>,
    pub(super) actions: Vec<Link>,
    pub(super) tabs: Vec<Link>,
    /// Texts with their tones.
    pub(super) badges: Vec<(String, &'static str)>,
    pub(super) notices: Vec<(String, &'static str)>,
    pub(super) scripts: Vec<&'static str>,
    pub(super) is_live: bool,
    status: StatusCode,
}

impl Page {
    pub fn new(title: impl Display, content: &impl Template) -> Page {
        Page { title: title.to_string(), content: super::render(content), ..Page::default() }
    }

    /// Adds a link to a parent page, the highest first.
    pub fn crumb(mut self, label: impl Display, href: impl Display) -> Page {
        self.crumbs.push(Link::new(label, href, ""));
        self
    }

    pub fn subtitle(self, text: impl Display) -> Page {
        Page { subtitle: text.to_string(), ..self }
    }

    /// Adds a label beside the title. `tone` is `ok`, `warn`, `bad` or `info`.
    pub fn badge(mut self, text: impl Display, tone: &'static str) -> Page {
        self.badges.push((text.to_string(), tone));
        self
    }

    /// Adds the button of the page's main action.
    pub fn action(mut self, label: impl Display, href: impl Display) -> Page {
        self.actions.push(Link::new(label, href, "primary"));
        self
    }

    /// Adds the button of another action.
    pub fn secondary(mut self, label: impl Display, href: impl Display) -> Page {
        self.actions.push(Link::new(label, href, ""));
        self
    }

    /// Adds a button that leads to the confirmation of a destructive action.
    pub fn danger(mut self, label: impl Display, href: impl Display) -> Page {
        self.actions.push(Link::new(label, href, "danger"));
        self
    }

    pub fn tab(mut self, label: impl Display, href: impl Display, is_current: bool) -> Page {
        self.tabs.push(Link::new(label, href, if is_current { "current" } else { "" }));
        self
    }

    /// Loads a module from `assets/`.
    pub fn script(mut self, name: &'static str) -> Page {
        self.scripts.push(name);
        self
    }

    pub fn status(self, status: StatusCode) -> Page {
        Page { status, ..self }
    }

    /// Says why a form was rejected, and sets the status to 400.
    pub fn error(mut self, text: impl Display) -> Page {
        self.notices.push((text.to_string(), "bad"));
        self.status(StatusCode::BAD_REQUEST)
    }

    /// Says why a change has failed, with the error's status.
    pub fn rejected(self, error: PageError) -> Page {
        self.error(error.message).status(error.status)
    }

    /// Says what the page lacks, such as the data of a broker that did not respond.
    pub fn warning(mut self, text: impl Display) -> Page {
        self.notices.push((text.to_string(), "warn"));
        self
    }

    /// Makes the browser reload the content every few seconds.
    pub fn live(self) -> Page {
        Page { is_live: true, ..self }
    }
}

impl IntoResponse for Page {
    fn into_response(self) -> Response {
        let mut response = (self.status, [(CONTENT_TYPE, "text/html; charset=utf-8")]).into_response();
        response.extensions_mut().insert(self);
        response
    }
}

/// Sends the browser to another page, so that a reload does not repeat a change.
#[derive(Clone)]
pub(crate) struct Redirect {
    url: String,
    flash: Option<Flash>,
}

/// A message that the next page shows once.
#[derive(Clone)]
pub(crate) struct Flash(pub String);

impl Redirect {
    pub fn to(url: impl Display) -> Redirect {
        Redirect { url: url.to_string(), flash: None }
    }

    /// Says on the next page what has been done.
    pub fn flash(self, text: impl Display) -> Redirect {
        let mut text = text.to_string();
        if text.len() > FLASH_BYTES_MAX {
            text.replace_range(text.floor_char_boundary(FLASH_BYTES_MAX).., "…");
        }
        Redirect { flash: Some(Flash(text)), ..self }
    }
}

impl IntoResponse for Redirect {
    fn into_response(self) -> Response {
        let mut response = (StatusCode::SEE_OTHER, [(LOCATION, self.url)]).into_response();
        if let Some(flash) = self.flash {
            response.extensions_mut().insert(flash);
        }
        response
    }
}
