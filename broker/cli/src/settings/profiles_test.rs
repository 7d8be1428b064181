//! Tests the location, the modes and the format of the files of profiles.

use super::*;
use proptest::prelude::*;

fn password(value: &str) -> Property {
    Property::from(("sasl.password".to_owned(), value.to_owned()))
}

#[test]
fn directory_comes_from_the_first_variable_that_is_set() {
    let dir = |variables: &[(&str, &str)]| {
        ProfileStore::locate(&variables.iter().copied().collect()).map(|it| it.dir.display().to_string())
    };
    let all = [(DIR_VARIABLE, "own"), ("XDG_CONFIG_HOME", "/xdg"), ("HOME", "/user")];
    assert_eq!(dir(&all).unwrap(), "own");
    assert_eq!(dir(&all[1..]).unwrap(), "/xdg/tidemark");
    let unusable = [(DIR_VARIABLE, ""), ("XDG_CONFIG_HOME", "relative"), ("HOME", "/user")];
    assert_eq!(dir(&unusable).unwrap(), "/user/.config/tidemark");
    assert!(dir(&[]).unwrap_err().contains("set HOME"));
}

#[test]
fn name_cannot_leave_the_directory() {
    let store = ProfileStore { dir: "dir".into() };
    for name in ["", "..", "../a", "a/b", "/a", ".a", "-a", "a b", "a\n", &"a".repeat(65)] {
        assert!(store.path(name).is_err(), "{name:?}");
    }
    assert_eq!(store.path("eu-1.prod").unwrap(), Path::new("dir/profiles/eu-1.prod.properties"));
}

#[test]
fn profile_is_private_and_is_rejected_once_it_is_not() {
    let dir = tempfile::tempdir().unwrap();
    let store = ProfileStore { dir: dir.path().join("new") };
    store.write("a", &[password("hunter2")]).unwrap();
    let path = store.path("a").unwrap();
    let mode = |path: &Path| path.metadata().unwrap().permissions().mode() & 0o777;
    assert_eq!([mode(&store.dir), mode(path.parent().unwrap()), mode(&path)], [0o700, 0o700, 0o600]);
    std::fs::set_permissions(&path, PermissionsExt::from_mode(0o640)).unwrap();
    assert!(store.read("a").unwrap_err().contains("chmod 600"));
    store.write("a", &[]).unwrap();
    assert_eq!((mode(&path), store.names().unwrap()), (0o600, vec!["a".to_owned()]));
}

#[test]
fn current_profile_must_exist_and_ends_with_its_deletion() {
    let dir = tempfile::tempdir().unwrap();
    let store = ProfileStore { dir: dir.path().to_owned() };
    assert!(store.set_current(Some("a")).unwrap_err().contains("profile a does not exist"));
    for name in ["a", "b"] {
        store.write(name, &[]).unwrap();
    }
    store.set_current(Some("a")).unwrap();
    store.delete("b").unwrap();
    assert_eq!(store.current().unwrap().as_deref(), Some("a"));
    store.delete("a").unwrap();
    assert_eq!((store.current(), store.names()), (Ok(None), Ok(Vec::new())));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn any_value_is_read_as_it_was_written(value in "[ =:#!\\\\\n\t]{0,3}\\PC{1,8}[ \\\\]?", is_continued: bool) {
        let dir = tempfile::tempdir().unwrap();
        let store = ProfileStore { dir: dir.path().to_owned() };
        store.write("a", &[Property { is_continued, ..password(&value) }]).unwrap();
        let read: Vec<_> = store.read("a").unwrap().into_iter().map(|it| (it.value, it.is_continued)).collect();
        prop_assert_eq!(read, [(value, is_continued)]);
    }
}
