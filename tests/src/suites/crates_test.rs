//! Tests for parsing `cargo metadata` output.

use super::*;

#[test]
fn crate_is_found_by_name_and_version() {
    let metadata = r#"{"packages":[{"name":"a","manifest_path":"/src/a-1.0.0/Cargo.toml"},{"manifest_path":"/src/a-sys-1.2.0+3.4.5/Cargo.toml"}]}"#;
    assert_eq!(source(metadata, "a-sys", "1.2.0"), Some(PathBuf::from("/src/a-sys-1.2.0+3.4.5")));
    assert_eq!(source(metadata, "a", "1.2.0"), None);
}
