//! Filters a list by `?q=`, and divides it into pages by `?page=`.

use crate::prelude::*;
use axum::extract::FromRequestParts;
use axum::http::request::Parts;

/// The rows of one page.
pub(crate) const PAGE_ROWS: usize = 50;

/// The part of a list that a request asks for.
#[derive(Clone, Debug, Default)]
pub(crate) struct Paging {
    /// The filter as the user typed it.
    pub query: String,
    lowercase_query: String,
    /// From 1.
    page: usize,
    path: String,
    /// The other parameters of the request, which the links and the filter form keep.
    others: Vec<(String, String)>,
}

impl Paging {
    fn new(path: &str, parameters: Vec<(String, String)>) -> Paging {
        let mut paging = Paging { page: 1, path: path.to_owned(), ..Paging::default() };
        for (name, value) in parameters {
            match name.as_str() {
                "q" => paging.query = value.trim().to_owned(),
                "page" => paging.page = value.parse().unwrap_or(1),
                _ => paging.others.push((name, value)),
            }
        }
        Paging { lowercase_query: paging.query.to_lowercase(), ..paging }
    }

    /// Whether `text` contains the filter, in any case.
    pub fn matches(&self, text: &str) -> bool {
        self.query.is_empty() || text.to_lowercase().contains(&self.lowercase_query)
    }

    /// The rows of the requested page, or of the last one if the list is shorter.
    pub fn cut<T>(&self, rows: Vec<T>) -> (Vec<T>, Pager) {
        let (total, pages) = (rows.len(), rows.len().div_ceil(PAGE_ROWS).max(1));
        let page = self.page.clamp(1, pages);
        let rows = rows.into_iter().skip((page - 1) * PAGE_ROWS).take(PAGE_ROWS).collect();
        let Paging { query, path, others, .. } = self.clone();
        (rows, Pager { query, total, page, pages, path, others })
    }
}

impl<S: Sync> FromRequestParts<S> for Paging {
    type Rejection = PageError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Paging> {
        let Query(parameters) = Query::from_request_parts(parts, state).await?;
        Ok(Paging::new(parts.uri.path(), parameters))
    }
}

/// The position of a page in its list, with links to the other pages.
#[derive(Clone, Debug, Template)]
#[template(path = "ui/pager.html")]
pub(crate) struct Pager {
    pub query: String,
    /// The rows of all pages.
    pub total: usize,
    pub others: Vec<(String, String)>,
    page: usize,
    pages: usize,
    path: String,
}

impl Pager {
    /// The numbers of the first and the last row of the page, from 1.
    fn rows(&self) -> (usize, usize) {
        ((self.page - 1) * PAGE_ROWS + 1, self.total.min(self.page * PAGE_ROWS))
    }

    /// The labels of the links, with their URLs unless they lead to this page.
    fn links(&self) -> [(&'static str, Option<String>); 4] {
        let (previous, next) = (self.page.max(2) - 1, self.pages.min(self.page + 1));
        [("First", 1), ("Previous", previous), ("Next", next), ("Last", self.pages)]
            .map(|(label, page)| (label, (page != self.page).then(|| self.href(page))))
    }

    fn href(&self, page: usize) -> String {
        let page = page.to_string();
        let mut pairs: Vec<_> =
            self.others.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        pairs.extend((!self.query.is_empty()).then_some(("q", self.query.as_str())));
        pairs.push(("page", &page));
        url::with_query(&self.path, &pairs)
    }
}

#[cfg(test)]
#[path = "paging_test.rs"]
mod tests;
