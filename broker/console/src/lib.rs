//! The web console: pages that the broker renders, below `/console`.
//!
//! A page is a Kafka client with the principal of its request, so ACLs and quotas apply to it. It reads what
//! the Kafka protocol does not carry through [`http::inspection`].
//!
//! | module | contents |
//! |---|---|
//! | `dispatch` | the path of a request: checks, login, route, layout, security headers |
//! | `login` | the login form and its sessions |
//! | `context`, `extract`, `error`, `once`, `url` | the arguments and errors of handlers, repeated forms, and links between pages |
//! | `ui` | the layout and the components: paging, confirmations, charts, formatting, escaping |
//! | `assets` | the styles and scripts in `assets/`, which the binary contains |
//! | all others | the pages, with their HTML in `templates/` |

mod assets;
mod balance;
mod brokers;
mod clients;
mod connectors;
mod context;
mod cookie;
mod copies;
mod diagnosis;
mod dispatch;
mod doctor;
mod error;
mod extract;
mod groups;
mod json_text;
mod login;
mod once;
mod overview;
mod partial;
mod prelude;
mod reassignments;
mod records;
mod schemas;
mod security;
mod topics;
mod transactions;
mod ui;
mod url;

pub use dispatch::Console;
