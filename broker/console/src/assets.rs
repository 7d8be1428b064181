//! The styles, scripts and images in `assets/`, which the binary contains.
//!
//! Their URLs have a hash of all of them, so a browser keeps them until the broker is upgraded.

use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};

const PREFIX: &str = "/console/assets/";

/// The name and the text of a file.
type Asset = (&'static str, &'static str);

macro_rules! assets {
    ($($name:literal),* $(,)?) => { &[$(($name, include_str!(concat!("../assets/", $name)))),*] };
}

/// The parts of the one stylesheet, `all.css`.
const STYLES: &[Asset] =
    assets!["theme.css", "layout.css", "console.css", "chart.css", "diagnosis.css", "records.css",];

const SCRIPTS: &[Asset] = assets!["chart.js", "console.js", "live.js", "records.js", "theme.js",];

const IMAGES: &[Asset] = assets!["icons.svg", "logo.svg"];

#[allow(long_running_const_eval, reason = "it reads each byte of the assets once")]
const VERSION: u64 = hash(hash(hash(0xcbf2_9ce4_8422_2325, STYLES), SCRIPTS), IMAGES);

/// The URL of a file.
pub(crate) fn url(name: &str) -> String {
    format!("{PREFIX}{VERSION:x}/{name}")
}

/// The file at `path`, if there is one.
pub(crate) fn respond(path: &str) -> Option<Response> {
    let (version, name) = path.strip_prefix(PREFIX)?.split_once('/')?;
    let find = |assets: &[Asset]| assets.iter().find(|asset| asset.0 == name).map(|asset| asset.1.to_owned());
    let (content_type, text) = match name.rsplit_once('.')? {
        ("all", "css") => ("text/css; charset=utf-8", STYLES.iter().map(|style| style.1).collect()),
        (_, "js") => ("text/javascript; charset=utf-8", find(SCRIPTS)?),
        _ => ("image/svg+xml", find(IMAGES)?),
    };
    // During a rolling upgrade, a page and its files may come from nodes with different versions.
    let is_current = u64::from_str_radix(version, 16) == Ok(VERSION);
    let caching = if is_current { "max-age=31536000, immutable" } else { "no-store" };
    Some(([(CONTENT_TYPE, content_type), (CACHE_CONTROL, caching)], text).into_response())
}

/// Continues an FNV-1a hash.
const fn hash(mut state: u64, mut assets: &[Asset]) -> u64 {
    while let [(_, text), others @ ..] = assets {
        let mut bytes = text.as_bytes();
        while let [byte, rest @ ..] = bytes {
            (state, bytes) = ((state ^ *byte as u64).wrapping_mul(0x100_0000_01b3), rest);
        }
        assets = others;
    }
    state
}
