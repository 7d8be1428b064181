//! The pages for SCRAM users, ACLs and client quotas.

mod acl_form;
mod acls;
mod quota_form;
mod quotas;
mod users;

use crate::prelude::*;

pub(crate) fn routes() -> Router {
    Router::new().merge(users::routes()).merge(acls::routes()).merge(quotas::routes())
}

/// The fields of a form or a query whose names repeat or are not fixed.
type Fields = Vec<(String, String)>;

/// The first value of a field.
fn field<'a>(fields: &'a Fields, name: &str) -> Option<&'a str> {
    fields.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
}
