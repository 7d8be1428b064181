//! Tests that the system's configuration of OpenSSL has no effect.

// OpenSSL reads its configuration once in a process, so the test starts another.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

#[test]
fn keystores_load_whatever_openssl_cnf_says() {
    let output = std::process::Command::new(std::env::current_exe().unwrap())
        .arg("each_format_of_keystore")
        .env("OPENSSL_CONF", concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/openssl.cnf"))
        .output();
    crate::fixtures::assert_contains(String::from_utf8_lossy(&output.unwrap().stdout), "ok. 1 passed");
}
