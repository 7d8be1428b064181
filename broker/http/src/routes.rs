//! Declares routes. One call adds both the handler and its entry in `/openapi.json`.
//!
//! ```text
//! let mut routes = Routes::new("Schema registry", Arc::new(Shared::default()));
//! routes.get("/subjects/{subject}/versions", "List the versions of a subject", versions)
//!     .query("deleted", "Whether to include soft-deleted versions")
//!     .produces(&[JSON]);
//! routes.finish()
//!
//! async fn versions(State(shared): State<Arc<Shared>>, session: Session, Path(subject): Path<String>)
//!     -> Result<Response, ApiError>
//! ```
//!
//! A parameter is one whole segment. Routes with a common prefix must give its parameters the same names,
//! also across modules.

use crate::error::ApiError;
use crate::openapi;
use axum::Router;
use axum::handler::Handler;
use axum::http::{Method, StatusCode};
use axum::routing::{MethodFilter, on};

/// The description of one method of one path.
#[derive(Clone, Debug)]
pub(crate) struct Operation {
    pub method: Method,
    pub path: &'static str,
    pub tag: &'static str,
    pub summary: &'static str,
    /// The names and descriptions of the query parameters.
    pub queries: Vec<(&'static str, &'static str)>,
    /// The media types of the request body.
    pub request_types: &'static [&'static str],
    /// A JSON text that is a valid request body.
    pub request_example: Option<&'static str>,
    /// The status of a successful response.
    pub success_status: u16,
    /// The media types of a successful response.
    pub response_types: &'static [&'static str],
}

impl Operation {
    /// Describes an operation without parameters or bodies.
    pub fn new(method: Method, path: &'static str, tag: &'static str, summary: &'static str) -> Operation {
        Operation {
            method,
            path,
            tag,
            summary,
            queries: Vec::new(),
            request_types: &[],
            request_example: None,
            success_status: 200,
            response_types: &[],
        }
    }

    /// Whether a request's path is an instance of this operation's path.
    pub fn has_path(&self, path: &str) -> bool {
        let mut segments = path.split('/');
        let mut matches = |pattern: &str| {
            segments.next().is_some_and(|it| it == pattern || pattern.starts_with('{') && !it.is_empty())
        };
        self.path.split('/').all(&mut matches) && segments.next().is_none()
    }

    /// Describes a query parameter.
    pub fn query(&mut self, name: &'static str, description: &'static str) -> &mut Operation {
        self.queries.push((name, description));
        self
    }

    /// Lists the media types of the request body.
    pub fn consumes(&mut self, types: &'static [&'static str]) -> &mut Operation {
        self.request_types = types;
        self
    }

    /// Gives a request body in JSON, for the first media type.
    pub fn example(&mut self, json: &'static str) -> &mut Operation {
        self.request_example = Some(json);
        self
    }

    /// Lists the media types of a successful response.
    pub fn produces(&mut self, types: &'static [&'static str]) -> &mut Operation {
        self.response_types = types;
        self
    }

    /// Sets the status of a successful response, which is 200 by default.
    pub fn status(&mut self, status: u16) -> &mut Operation {
        self.success_status = status;
        self
    }
}

/// The routes of one module, whose handlers share a state of type `S`.
pub(crate) struct Routes<S> {
    tag: &'static str,
    state: S,
    router: Router<S>,
    operations: Vec<Operation>,
}

/// Routes with their state applied.
#[derive(Default)]
pub(crate) struct RouteSet {
    pub router: Router,
    pub operations: Vec<Operation>,
}

impl RouteSet {
    /// Combines two sets. Panics if both have the same method of the same path.
    pub fn merge(mut self, other: RouteSet) -> RouteSet {
        self.operations.extend(other.operations);
        RouteSet { router: self.router.merge(other.router), operations: self.operations }
    }

    /// Adds `/openapi.json`, and the responses to other paths and methods.
    pub fn finish(self) -> RouteSet {
        let own = openapi::routes(&self.operations);
        let RouteSet { router, operations } = self.merge(own);
        let wrong_method = || async { ApiError::of_status(StatusCode::METHOD_NOT_ALLOWED) };
        let wrong_path = || async { ApiError::of_status(StatusCode::NOT_FOUND) };
        RouteSet { router: router.method_not_allowed_fallback(wrong_method).fallback(wrong_path), operations }
    }
}

/// Defines the shorthand of [`Routes::add`] for each method.
macro_rules! methods {
    ($($name:ident $method:ident),*) => {
        $(pub fn $name<T: 'static>(
            &mut self,
            path: &'static str,
            summary: &'static str,
            handler: impl Handler<T, S>,
        ) -> &mut Operation {
            self.add(Method::$method, path, summary, handler)
        })*
    };
}

impl<S: Clone + Send + Sync + 'static> Routes<S> {
    /// Begins a group of routes. `tag` is its heading in the OpenAPI document.
    pub fn new(tag: &'static str, state: S) -> Routes<S> {
        Routes { tag, state, router: Router::new(), operations: Vec::new() }
    }

    methods!(get GET, post POST, put PUT, delete DELETE);

    /// Adds a route. A GET route also responds to HEAD.
    pub fn add<T: 'static>(
        &mut self,
        method: Method,
        path: &'static str,
        summary: &'static str,
        handler: impl Handler<T, S>,
    ) -> &mut Operation {
        let filter = MethodFilter::try_from(method.clone()).expect("a route has a standard method");
        self.router = std::mem::take(&mut self.router).route(path, on(filter, handler));
        self.operations.push(Operation::new(method, path, self.tag, summary));
        self.operations.last_mut().expect("one was just added")
    }

    pub fn finish(self) -> RouteSet {
        RouteSet { router: self.router.with_state(self.state), operations: self.operations }
    }
}
