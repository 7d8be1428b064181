//! The web console: pages that the broker renders, below `/console`.
//!
//! A page is a Kafka client with the principal of its request, so ACLs and quotas apply to it. It reads what
//! the Kafka protocol does not carry through [`http::inspection`].
//!
//! | module | contents |
//! |---|---|
//! | `dispatch` | the path of a request: checks, login, route, layout, security headers |
//! | `login` | the login form and its sessions |
//! | `context`, `extract`, `error`, `url` | the arguments and errors of handlers, and links between pages |
//! | `ui` | the layout and the components: paging, confirmations, charts, formatting, escaping |
//! | `assets` | the styles and scripts in `assets/`, which the binary contains |
//! | all others | the pages, with their HTML in `templates/` |

mod assets;
mod brokers;
mod context;
mod diagnosis;
mod json_text;
mod partial;
mod reassignments;
mod records;
mod transactions;
mod cookie;
mod dispatch;
mod error;
mod extract;
mod groups;
mod login;
mod overview;
mod prelude;
mod schemas;
mod security;
mod topics;
mod ui;
mod url;

pub use dispatch::Console;
