//! Tests of which empty directories a start may format.

use super::*;

/// The notes about `data` in a new directory that has a settings file.
fn notes(data: &str) -> (tempfile::TempDir, FormatNotes) {
    let root = tempfile::tempdir().unwrap();
    let (file, state) = (root.path().join("server.properties"), root.path().join("state"));
    fs::write(&file, "").unwrap();
    let notes = FormatNotes::new(&root.path().join(data), Some(&file), Some(&state));
    (root, notes)
}

fn is_refused(notes: &FormatNotes) -> bool {
    notes.check().is_err_and(|exit| exit.to_string().contains("`tidemark format`"))
}

#[test]
fn an_empty_mount_point_is_formatted_only_once() {
    for data in ["volume", "volume/kafka"] {
        let (root, notes) = notes(data);
        fs::create_dir(root.path().join("volume")).unwrap();
        assert!(notes.check().is_ok(), "{data}");
        notes.write(false);
        assert!(is_refused(&notes), "{data}");
        fs::create_dir_all(&notes.dir).unwrap();
        fs::write(notes.dir.join(META_PROPERTIES), "").unwrap();
        assert!(notes.check().is_ok(), "{data}");
    }
}

#[test]
fn a_deleted_directory_is_formatted_again_unless_the_command_formatted_it() {
    let (_root, notes) = notes("data");
    notes.write(false);
    assert!(notes.check().is_ok());
    notes.write(true);
    notes.write(false);
    assert!(is_refused(&notes));
}

#[test]
fn a_note_in_the_state_directory_counts_while_its_volume_is_not_mounted() {
    let (root, notes) = notes("volume/kafka");
    let note = notes.in_state_dir.as_ref().unwrap();
    fs::create_dir_all(note.parent().unwrap()).unwrap();
    store(note, &format!("{MOUNT_POINT}/dev\n")).unwrap();
    assert!(notes.check().is_ok());
    store(note, &format!("{MOUNT_POINT}{}\n", root.path().join("volume").display())).unwrap();
    assert!(is_refused(&notes));
}
