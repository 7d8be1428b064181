//! The HTML around a page's content: navigation, header and messages.

use super::navigation::{Entry, NAVIGATION, Section};
use super::page::Page;
use askama::Template;
use http::Session;

/// What the layout shows to a client that has logged in. Any other client sees nothing about the cluster.
#[derive(Clone)]
pub(crate) struct Viewer {
    principal: String,
    node: i32,
    has_controller: bool,
    can_log_out: bool,
    path: String,
    pub flash: Option<String>,
}

impl Viewer {
    pub fn new(session: &Session, can_log_out: bool, path: String, flash: Option<String>) -> Viewer {
        let (principal, node) = (session.identity().principal.to_string(), session.node().id());
        Viewer {
            principal,
            node,
            has_controller: session.node().has_active_controller(),
            can_log_out,
            path,
            flash,
        }
    }

    /// The sections that have pages.
    fn sections(&self) -> impl Iterator<Item = (&'static str, Vec<&'static Entry>)> {
        let entries =
            |section| NAVIGATION.iter().filter(|entry| entry.section == section).collect::<Vec<_>>();
        let sections = Section::ALL.into_iter().map(move |section| (section.heading(), entries(section)));
        sections.filter(|(_, entries)| !entries.is_empty())
    }
}

#[derive(Template)]
#[template(path = "layout.html")]
struct Layout<'a> {
    page: &'a Page,
    viewer: Option<&'a Viewer>,
}

pub(crate) fn render(page: &Page, viewer: Option<&Viewer>) -> String {
    super::render(&Layout { page, viewer })
}
