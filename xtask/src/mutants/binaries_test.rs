//! Tests which mutants a build holds. Also installs the scripts that replace the simulator in other tests.

use super::*;
use crate::mutants::file::Keys;
use std::os::unix::fs::PermissionsExt;

/// Writes an executable script to `folder`.
pub(in crate::mutants) fn install_script(folder: &Path, text: &str) -> PathBuf {
    let (source, script) = (folder.join("source"), folder.join("simulator"));
    std::fs::write(&source, text).unwrap();
    std::fs::set_permissions(&source, std::fs::Permissions::from_mode(0o755)).unwrap();
    // A file that this process wrote may still be open in another test's child, and then cannot be executed.
    assert!(Command::new("cp").args([&source, &script]).status().unwrap().success());
    script
}

fn mutant(id: &str, path: &str) -> Mutant {
    file::parse(id, &format!("source = 'own'\nfile = '{path}'\nfind = 'a'\nreplace = 'b'"), Keys::Edit)
        .unwrap()
}

#[test]
fn every_set_in_the_tree_gives_the_same_build() {
    let without_edit = file::parse("c", "not_applicable = 'in a test'", Keys::Edit).unwrap();
    let all = [mutant("b", "x"), mutant("a", "x"), without_edit];
    for set in [&all[..1], &all[1..]] {
        assert_eq!(to_plant(set, &all), [&all[1], &all[0]]);
    }
}

#[test]
fn selected_set_replaces_a_mutant_with_the_same_id() {
    let (set, others) = ([mutant("a", "x")], [mutant("a", "y")]);
    assert_eq!(to_plant(&set, &others), [&set[0]]);
}
