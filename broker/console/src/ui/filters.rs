//! The filters of templates, such as `{{ size|bytes }}`.

use super::format::{self, Integer};
use askama::filters::{Escaper, Html, Safe};
use askama::{Result, Values, filter_fn};
use std::fmt::Display;

#[filter_fn]
pub fn count(number: impl Integer, _: &dyn Values) -> Result<String> {
    Ok(format::count(number))
}

#[filter_fn]
pub fn bytes(number: impl Integer, _: &dyn Values) -> Result<String> {
    Ok(format::bytes(number))
}

#[filter_fn]
pub fn duration(ms: impl Integer, _: &dyn Values) -> Result<String> {
    Ok(format::duration_ms(ms))
}

/// A `<time>` element, whose tooltip has the milliseconds.
#[filter_fn]
pub fn time(ms: impl Integer, _: &dyn Values) -> Result<Safe<String>> {
    let text = format::time(&ms);
    Ok(Safe(
        match i64::try_from(ms.wide()).ok().filter(|ms| *ms >= 0).and_then(|ms| http::Millis(ms).to_rfc3339())
        {
            Some(exact) => format!(r#"<time datetime="{exact}" title="{exact}">{text}</time>"#),
            None => text,
        },
    ))
}

/// Escapes only HTML, for the value of a form's field, which the browser must send back unchanged.
#[filter_fn]
pub fn exact(text: impl Display, _: &dyn Values) -> Result<Safe<String>> {
    let mut escaped = String::new();
    Html.write_escaped_str(&mut escaped, &text.to_string())?;
    Ok(Safe(escaped))
}

/// A name, in quotes if it has white space at an end, which the page would hide.
#[filter_fn]
pub fn padding(name: impl Display, _: &dyn Values) -> Result<String> {
    Ok(model::text::show_padding(&name.to_string()).into_owned())
}
