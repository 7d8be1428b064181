//! A client that stops waiting is a violation.

use super::*;
use crate::checkers::security::builder::cluster;

#[test]
fn unserved_login_is_reported() {
    cluster().security(Observed::Unserved("a login".into())).assert_violations(&["security_progress"]);
}
