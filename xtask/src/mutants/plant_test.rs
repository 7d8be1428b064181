//! Plants mutants in a file and removes them.

use super::*;
use crate::mutants::file::{self, Keys};

const SOURCE: &str = "open();\nwrite();\nfsync();\nrespond();\nwrite();\nclose();\n";

fn mutant(replace: &str) -> Mutant {
    let text = format!("source = 'own'\nfile = 'x.rs'\nfind = 'fsync();'\nreplace = '{replace}'");
    file::parse("m", &text, Keys::Edit).unwrap()
}

#[test]
fn unplant_reverts_only_the_mutant() {
    for replace in ["", "write();", "fsync(); truncate();"] {
        let folder = tempfile::tempdir().unwrap();
        let (root, saved, mutant) = (folder.path(), folder.path().join("saved"), mutant(replace));
        let path = root.join("x.rs");
        write(&path, SOURCE).unwrap();
        assert!(unplant(root, &saved, &mutant).unwrap_err().contains("no record"));
        assert!(plant(root, &saved, &mutant).unwrap().starts_with("planted m at x.rs:3\n"));
        assert_eq!(read(&path), mutant.apply(SOURCE));
        assert!(plant(root, &saved, &mutant).unwrap_err().contains("already planted"));
        write(&path, &format!("// é\n{}", read(&path).unwrap())).unwrap();
        unplant(root, &saved, &mutant).unwrap();
        assert_eq!(read(&path).unwrap(), format!("// é\n{SOURCE}"));
    }
}

#[test]
fn mutant_that_the_user_removed_can_be_planted_again() {
    let folder = tempfile::tempdir().unwrap();
    let (root, saved, mutant) = (folder.path(), folder.path().join("saved"), mutant("close();"));
    let path = root.join("x.rs");
    write(&path, SOURCE).unwrap();
    plant(root, &saved, &mutant).unwrap();
    write(&path, SOURCE).unwrap();
    assert!(unplant(root, &saved, &mutant).unwrap_err().contains("no longer planted"));
    assert_eq!(read(&path).unwrap(), SOURCE);
    plant(root, &saved, &mutant).unwrap();
    assert_eq!(read(&path), mutant.apply(SOURCE));
}
