//! Tests the console's URL.

use super::*;

#[test]
fn url_has_a_usable_host_and_is_absent_without_a_console() {
    let url = |given: &[(&str, &str)], address: &str| {
        let given = given.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        console_url(&crate::settings::for_local_node(None, given).unwrap(), address.parse().unwrap())
    };
    assert_eq!(url(&[], "0.0.0.0:9092").unwrap(), "http://localhost:9092");
    assert_eq!(url(&[], "[::1]:9092").unwrap(), "http://[::1]:9092");
    for setting in ["tidemark.http.enable", "tidemark.http.console.enable"] {
        assert_eq!(url(&[(setting, "false")], "127.0.0.1:9092"), None);
    }
}
