//! The layout, and the components that pages are made of. `templates/ui.html` has those that are only HTML.

pub(crate) mod chart;
pub(crate) mod confirm;
pub(crate) mod escape;
pub(crate) mod filters;
pub(crate) mod format;
pub(crate) mod layout;
mod navigation;
pub(crate) mod page;
pub(crate) mod paging;

use askama::Template;

pub(crate) fn render(template: &impl Template) -> String {
    template.render().expect("the console's filters and values do not fail")
}
