//! The three providers, their limits, and the references that cannot be resolved.

use super::*;
use std::fs;

/// Declares `env`, `file` and `dir`, adds `extra`, and resolves `text` as the value of `broker.rack`.
fn resolved(text: &str, extra: &[(&str, &str)]) -> Result<String, String> {
    let mut pairs = BTreeMap::from([(PROVIDERS.to_owned(), "env, file,dir".to_owned())]);
    for (name, class) in [("env", "EnvVar"), ("file", "File"), ("dir", "Directory")] {
        pairs.insert(format!("{PROVIDERS}.{name}.class"), format!("{PACKAGE}{class}ConfigProvider"));
    }
    pairs.extend(extra.iter().map(|(name, value)| (format!("{PROVIDERS}.{name}"), (*value).to_owned())));
    pairs.insert("broker.rack".to_owned(), text.to_owned());
    let environment = [("ZONE", "west"), ("ZONE_ID", "2"), ("NESTED", "${env:ZONE}")].into_iter().collect();
    resolve(&mut pairs, &environment, crate::settings::is_read).map_err(|errors| errors.join("; "))?;
    assert_eq!(pairs.len(), 1, "the declarations are removed");
    Ok(pairs["broker.rack"].clone())
}

#[track_caller]
fn assert_rejected(result: Result<String, String>, part: &str) {
    assert!(result.as_ref().is_err_and(|error| error.contains(part)), "{result:?}");
}

#[test]
fn references_are_replaced_once_and_other_text_stays() {
    assert_eq!(resolved("eu-${env:ZONE}-${env::ZONE_ID}", &[]).unwrap(), "eu-west-2");
    assert_eq!(resolved("${env:NESTED}", &[]).unwrap(), "${env:ZONE}");
    assert_eq!(resolved("${ZONE} $5 ${env:ZONE", &[]).unwrap(), "${ZONE} $5 ${env:ZONE");
}

#[test]
fn unknown_provider_class_or_variable_is_rejected_by_name() {
    assert_rejected(resolved("${vault:a:b}", &[]), "unknown config provider vault");
    assert_rejected(resolved("r", &[("env.class", "com.example.Vault")]), "env: the class com.example.Vault");
    assert_rejected(resolved("${env:A}${env:B}", &[]), "A is not set; broker.rack: cannot resolve ${env:B}");
    assert_rejected(resolved("${env:ZONE:-east}", &[]), "no path or default");
}

#[test]
fn an_unresolved_reference_in_an_ignored_setting_is_kept() {
    let mut pairs = BTreeMap::from([("plugin.token".to_owned(), "${vault:a:b}".to_owned())]);
    resolve(&mut pairs, &Environment::default(), crate::settings::is_read).unwrap();
    assert_eq!(pairs["plugin.token"], "${vault:a:b}");
}

#[test]
fn the_allowlist_must_match_the_whole_variable_name() {
    let allowlist = [("env.param.allowlist.pattern", "Z.NE|OTHER")];
    assert_eq!(resolved("${env:ZONE}", &allowlist).unwrap(), "west");
    assert_rejected(resolved("${env:ZONE_ID}", &allowlist), "allowlist.pattern");
    assert_rejected(resolved("r", &[("env.param.allowlist.pattern", "a)(b")]), "invalid allowlist.pattern");
}

#[test]
fn files_and_directories_are_read_within_their_allowed_paths() {
    let root = tempfile::tempdir().unwrap();
    let (inside, outside) = (root.path().join("secrets"), root.path().join("secrets-other"));
    for dir in [&inside, &outside] {
        fs::create_dir(dir).unwrap();
        fs::write(dir.join("app.properties"), "rack=old\nrack = r1\n").unwrap();
        fs::write(dir.join("rack"), "r2\n").unwrap();
    }
    std::os::unix::fs::symlink(&outside, inside.join("link")).unwrap();
    let at = inside.to_str().unwrap();
    let allowed = [("file.param.allowed.paths", at), ("dir.param.allowed.paths", at)];
    let read = |provider: &str, rest: &str| resolved(&format!("${{{provider}:{at}{rest}}}"), &allowed);
    assert_eq!(read("file", "/app.properties:rack").unwrap(), "r1");
    assert_eq!(read("dir", ":rack").unwrap(), "r2\n");
    assert_rejected(read("file", "/app.properties:other"), "no key other");
    assert_rejected(read("dir", ":other"), "No such file");
    assert_rejected(read("dir", ":../secrets-other/rack"), "name of a file");
    for path in ["-other", "/../secrets-other", "/link"] {
        assert_rejected(read("file", &format!("{path}/app.properties:rack")), "outside");
        assert_rejected(read("dir", &format!("{path}:rack")), "outside");
    }
    assert_eq!(resolved(&format!("${{dir:{at}-other:rack}}"), &[]).unwrap(), "r2\n");
    assert_rejected(resolved("r", &[("file.param.allowed.paths", "secrets")]), "not absolute");
}
