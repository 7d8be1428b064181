//! The page that asks before a destructive action.

use crate::prelude::*;
use std::fmt::Display;

/// A question, with a form that posts to the page's own URL.
#[derive(Default, Template)]
#[template(path = "ui/confirm.html")]
pub(crate) struct Confirm {
    question: String,
    button: String,
    cancel_url: String,
    action: Option<String>,
    paragraphs: Vec<String>,
    /// HTML.
    details: String,
    fields: Vec<(String, String)>,
    typed: Option<String>,
}

impl Confirm {
    pub fn new(question: impl Display, button: impl Display, cancel_url: impl Display) -> Confirm {
        let (question, button, cancel_url) =
            (question.to_string(), button.to_string(), cancel_url.to_string());
        Confirm { question, button, cancel_url, ..Confirm::default() }
    }

    /// Adds a paragraph on the consequences.
    pub fn text(mut self, text: impl Display) -> Confirm {
        self.paragraphs.push(text.to_string());
        self
    }

    /// Shows what will change, below the paragraphs.
    pub fn details(self, details: &impl Template) -> Confirm {
        Confirm { details: super::render(details), ..self }
    }

    /// Adds a hidden field to the form.
    pub fn field(mut self, name: impl Display, value: impl Display) -> Confirm {
        self.fields.push((name.to_string(), value.to_string()));
        self
    }

    /// Makes the user type `name`, which the handler checks with [`Confirmed::check`].
    pub fn typed(self, name: impl Display) -> Confirm {
        Confirm { typed: Some(name.to_string()), ..self }
    }

    /// Posts the form to another URL.
    pub fn action(self, url: impl Display) -> Confirm {
        Confirm { action: Some(url.to_string()), ..self }
    }

    pub fn page(self) -> Page {
        Page::new(&self.question, &self)
    }
}

/// The form of a [`Confirm`] page that makes the user type a name.
#[derive(Deserialize)]
pub(crate) struct Confirmed {
    #[serde(default)]
    confirm: String,
}

impl Confirmed {
    pub fn check(&self, name: &str) -> Result<()> {
        match self.confirm == name || self.confirm.trim() == name {
            true => Ok(()),
            false => Err(PageError::bad_request(format!("Nothing was changed: type {name} to confirm."))),
        }
    }
}
