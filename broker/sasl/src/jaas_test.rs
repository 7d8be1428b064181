//! Tests of JAAS lines and files.

use super::*;
use crate::fixture_test::{scram_login, secret};
use model::security::ScramMechanism::Sha512;

const FILE: &str = include_str!("../testdata/server_jaas.conf");

fn line(module: LoginModule, options: &str) -> Result<JaasConfig, JaasError> {
    JaasConfig::parse(&format!("{} required\n{options}", module.class_name()))
}

#[test]
fn values_follow_javas_quoting() {
    for (written, value) in [
        (r#""a b;=/*c*/""#, "a b;=/*c*/"),
        (r#"'a"b'"#, "a\"b"),
        (r#""a\"b\\c\d""#, "a\"b\\cd"),
        (r#""\t\n\101\0609\477\u0041""#, "\t\nA09'7u0041"),
        (r#""""#, ""),
        (r#""${user.home}""#, "${user.home}"),
        ("a-b_c.9$é", "a-b_c.9$é"),
        ("/* x */ a // y\n", "a"),
        ("\"first\" user_a = second", "second"),
    ] {
        let config = line(LoginModule::Plain, &format!("user_a={written};")).unwrap();
        assert_eq!(config.plain_password("a"), Some(&secret(value)), "{written}");
    }
}

#[test]
fn errors_give_the_position() {
    for (options, expected) in [
        ("a=\"b\"", "line 2, column 6: expected a semicolon"),
        ("a=\"b;", "line 2, column 3: the string has no closing quote"),
        ("a=\"b\nc\";", "line 2, column 3: the string has no closing quote"),
        ("é=b c;", "line 2, column 6: expected ="),
        ("a=b\r\n c=;", "line 3, column 4: expected a value"),
        ("a=b@c;", "line 2, column 4: expected an option or a semicolon; put values in double quotes"),
        ("a=b; c", "line 2, column 6: expected nothing after the semicolon"),
        ("/* a;", "line 2, column 1: the comment has no end"),
        ("a=b \u{a0}c=d;", "line 2, column 5: replace the no-break space"),
    ] {
        let error = line(LoginModule::Plain, options).unwrap_err().to_string();
        assert!(error.contains(expected), "{options}: {error}");
    }
    assert!(JaasConfig::parse("a needed;").unwrap_err().to_string().contains("column 3: expected required"));
}

#[test]
fn cve_2025_27819_other_login_modules_are_rejected_by_name() {
    for class in
        ["com.sun.security.auth.module.JndiLoginModule", "com.sun.security.auth.module.Krb5LoginModule"]
    {
        let error = JaasConfig::parse(&format!("{class} required useFirstPass=true;")).unwrap_err();
        assert!(error.to_string().starts_with(&format!("the login module {class} is not supported")));
    }
}

#[test]
fn client_credentials_come_from_the_options() {
    let scram = SaslMechanism::Scram(Sha512);
    let token = line(LoginModule::Scram, "username=id password=hmac tokenauth=TRUE;").unwrap();
    assert_eq!(token.client_credentials(scram), Ok(scram_login(Sha512, "id", "hmac", true)));
    let plain = line(LoginModule::Plain, "username=a password=b;").unwrap();
    assert_eq!(plain.client_credentials(scram), Ok(scram_login(Sha512, "a", "b", false)));
    assert_eq!(plain.client_credentials(SaslMechanism::OAuthBearer), Err(JaasError::NeedsToken));
    let incomplete = line(LoginModule::Scram, "username=a;").unwrap();
    assert_eq!(incomplete.client_credentials(scram), Err(JaasError::MissingOption("password")));
}

#[test]
fn only_the_plain_module_defines_users() {
    assert_eq!(line(LoginModule::Scram, "user_a=b;").unwrap().plain_password("a"), None);
}

#[test]
fn listener_uses_its_own_section_before_the_common_one() {
    let file = JaasFile::parse(FILE.as_bytes()).unwrap();
    let external = file.server_section("EXTERNAL").unwrap().unwrap();
    assert!(external.plain_password("bob").is_some() && external.plain_password("alice").is_none());
    let common = file.server_section("INTERNAL").unwrap().unwrap();
    assert_eq!(common.plain_password("alice"), Some(&secret("sécret // of /* alice */")));
    assert!(common.has(LoginModule::Scram) && !common.has(LoginModule::OAuthBearer));
    let login = common.client_credentials(SaslMechanism::Scram(Sha512));
    assert_eq!(login, Ok(scram_login(Sha512, "broker", "broker-secret", false)));
    assert_eq!(file.section("KafkaClient"), Ok(None));
    assert!(matches!(file.section("Client"), Err(JaasError::UnsupportedModule(_))));
    assert!(!format!("{file:?}").contains("secret"));
}

#[test]
fn line_endings_and_a_byte_order_mark_make_no_difference() {
    for text in [FILE.replace('\n', "\r\n"), FILE.replace('\n', "\r"), format!("\u{feff}{FILE}")] {
        assert_eq!(JaasFile::parse(text.as_bytes()), JaasFile::parse(FILE.as_bytes()));
    }
}

#[test]
fn invalid_files_are_rejected() {
    for (file, expected) in [
        (&b"A { m required; }"[..], "column 18: expected a semicolon after }"),
        (b"A { m required a=b };", "column 20: expected a semicolon after the options"),
        (b"A { m required; };\nA { };", "line 2, column 1: an earlier section has the same name"),
        (b"A { m required a=\"${secret}\"; };", "column 18: the value refers to a Java system property"),
        (b"A {\n m required a=\"\xe9\"; };", "line 2, column 16: the file is not UTF-8"),
        (b"# users\nA { };", "line 1, column 1: comments start with //"),
    ] {
        let error = JaasFile::parse(file).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn error_does_not_show_a_module_that_is_not_a_class_name() {
    let error = JaasConfig::parse("hunter2 required;").unwrap_err().to_string();
    assert!(error.starts_with("the login module [hidden] is not supported"), "{error}");
}
