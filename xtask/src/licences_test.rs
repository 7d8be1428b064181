//! Tests the licence check and the notices on small crates.

use super::*;

/// A crate whose files each contain `Words of PATH`.
fn unpacked(name: &str, licence: &str, files: &[&str]) -> Crate {
    let root = tempfile::tempdir().unwrap();
    for file in files {
        write(&root.path().join(file), &format!("Words of {file}")).unwrap();
    }
    let manifest = root.path().join("Cargo.toml");
    let package = serde_json::json!({
        "name": name, "version": "1.0.0", "license": licence, "authors": ["Ann"], "manifest_path": manifest,
    });
    Crate::read(&package).unwrap()
}

#[test]
fn accepted_licences_must_satisfy_the_expression() {
    let passes = |licence| check(&unpacked("a", licence, &["LICENSE"])).is_ok();
    for licence in ["MIT", "Apache-2.0 / MIT", "GPL-2.0-only OR MIT", "(MIT OR SSPL-1.0) AND ISC"] {
        assert!(passes(licence), "{licence}");
    }
    for licence in ["", "free", "GPL-3.0-only", "MIT AND SSPL-1.0", "LicenseRef-a", "MIT WITH AdditionRef-a"]
    {
        assert!(!passes(licence), "{licence}");
    }
}

#[test]
fn c_code_and_a_missing_licence_file_need_an_entry() {
    let error = |files| check(&unpacked("a", "MIT", files)).unwrap_err();
    assert!(error(&["LICENSE", "vendor/a.c"]).contains("BUNDLED"));
    assert!(error(&["NOTICE", "vendor/LICENSE"]).contains("WITHOUT_LICENCE_FILE"));
    assert_eq!(check(&unpacked("a", "MIT", &["LICENSES/MIT.txt", "tests/a.c"])), Ok(()));
}

#[test]
fn crate_without_a_licence_file_gets_the_standard_text_until_it_has_one() {
    let name = WITHOUT_LICENCE_FILE[0];
    let text = notices::render(&[unpacked(name, "Zlib", &[])]).unwrap();
    assert!(text.contains("without a licence file by: Ann"));
    assert!(text.contains(spdx::license_id("Zlib").unwrap().text().trim()));
    let unused = |files| unused_entries(&[unpacked(name, "Zlib", files)]).len();
    assert_eq!(unused(&["LICENSE"]), unused(&[]) + 1);
}

#[test]
fn mpl_needs_the_address_of_the_source() {
    let mut it = unpacked("a", "MPL-2.0+", &["LICENCE.md"]);
    assert!(check(&it).unwrap_err().contains("address of the source"));
    it.repository = Some("https://example.org/a".to_string());
    assert_eq!(check(&it), Ok(()));
    assert!(notices::render(&[it]).unwrap().contains("Source: https://example.org/a"));
}

#[test]
fn notices_have_each_text_once() {
    let files = ["LICENSE", "NOTICE", "vendor/COPYING", "src/notice.rs", "tests/LICENSE"];
    let text = notices::render(&["a", "b"].map(|name| unpacked(name, "MIT", &files))).unwrap();
    assert_eq!(files.map(|file| text.matches(&format!("Words of {file}")).count()), [1, 1, 1, 0, 0]);
    assert_eq!(text.matches("  NOTICE: text 5\n").count(), 2);
    assert!(text.contains("Text 5 ========\n\nWords of NOTICE\n"));
}

#[test]
fn standard_library_must_name_only_accepted_licences() {
    let entry = |licence| format!("<p><b>License:</b> {licence}</p>");
    assert_eq!(check_standard_library(&entry("MIT")), Ok(()));
    assert!(check_standard_library(&(entry("MIT") + &entry("SSPL-1.0"))).is_err());
    assert!(check_standard_library("<p>MIT</p>").is_err());
}
