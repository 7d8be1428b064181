//! Records a small library, changes it, and compiles the recorded program against the changed library.

use super::*;
use std::fs;
use std::process::Command;
use tempfile::TempDir;

const LIBRARY: &str = include_str!("../testdata/library.rs");

/// A workspace in a temporary directory, in which [`LIBRARY`] is recorded.
struct Fixture(TempDir);

impl Fixture {
    fn new() -> Fixture {
        let fixture = Fixture(TempDir::new().unwrap());
        fixture.write("Cargo.toml", "[workspace.dependencies]\nlibrary = \"1\"\n");
        fixture.write("tests/api/Cargo.toml", "[dependencies]\n");
        fixture.write("tests/api/src/support.rs", include_str!("../../src/support.rs"));
        fixture.write("tests/api/src/program.rs", "mod generated; mod support;");
        fixture.record("first", LIBRARY);
        fixture
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.0.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.0.path().join("tests/api").join(path)).unwrap()
    }

    /// Runs rustc or rustdoc, and returns its errors.
    fn run(&self, command: &mut Command) -> String {
        command.args(["--edition=2024", "--crate-type=lib", "-Awarnings", "--error-format=short", "-L."]);
        let output = command.current_dir(&self.0).output().unwrap();
        assert_eq!(output.status.success(), output.stderr.is_empty(), "{output:?}");
        String::from_utf8(output.stderr).unwrap()
    }

    fn build(&self, file: &str, source: &str) {
        self.write(file, source);
        assert_eq!(self.run(Command::new("rustc").args([file, "--emit=metadata"])), "");
    }

    fn record(&self, release: &str, source: &str) {
        record(&self.0.path().join("tests/api"), release, &[self.document("library", source)]).unwrap();
    }

    /// Builds and documents the crate `name`, whose items a program imports from `library`.
    fn document(&self, name: &str, source: &str) -> Library {
        let file = format!("{name}.rs");
        self.build(&file, source);
        let flags = [&file, "-Zunstable-options", "--output-format=json", "--document-hidden-items"];
        assert_eq!(self.run(Command::new("rustdoc").env("RUSTC_BOOTSTRAP", "1").args(flags)), "");
        let root = self.0.path();
        let (json, rmeta) = (root.join(format!("doc/{name}.json")), root.join(format!("lib{name}.rmeta")));
        Library::read("library", &json, &rmeta).unwrap()
    }

    /// The errors of the recorded program if the library has this source.
    fn errors(&self, source: &str) -> String {
        self.build("library.rs", source);
        self.run(Command::new("rustc").args([
            "tests/api/src/program.rs",
            "--emit=metadata",
            "--extern=library",
        ]))
    }
}

fn replace(source: &str, old: &str, new: &str) -> String {
    assert_eq!(source.matches(old).count(), 1, "{old}");
    source.replace(old, new)
}

#[test]
fn each_incompatible_change_fails_to_compile() {
    let not_send = "{ let rc = std::rc::Rc::new(0); async {}.await; }";
    let fixture = Fixture::new();
    for (old, new, error) in [
        ("Leader(u8)", "Leader(u8), All", "E0004"),
        ("pub enum Isolation", "#[non_exhaustive] pub enum Isolation", "E0004"),
        ("value: i64", "value: i32", "E0308"),
        ("pub use Codec as Compression", "pub type Compression = Codec", "E0432"),
        ("retries: u32", "retries: u32, pub timeout: u32", "E0063"),
        ("pub struct Header", "#[non_exhaustive] pub struct Header", "E0639"),
        ("pub struct Topic", "impl Drop for Topic { fn drop(&mut self) {} } pub struct Topic", "E0509"),
        ("count: u16", "count: Box<u16>", "E0308"),
        ("sync::Arc", "rc::Rc", "E0277"),
        ("#[derive(Clone)]", "", "E0277"),
        ("T = u8", "T = u16", "E0308"),
        ("field(&self, name: &str) -> &str", "field<'n>(&self, name: &'n str) -> &'n str", "E0621"),
        ("position(&self)", "position(&mut self)", "E0308"),
        ("Item = char", "Item = u8", "E0308"),
        ("-> u64;", "-> u64; fn sleep(&self);", "E0046"),
        ("fn close(&self) {}", "fn close(&self);", "E0046"),
        ("Checker {}", "Checker { fn check<T>(&self) {} }", "E0038"),
        ("Checker {}", "Checker: Send {}", "E0277"),
        ("Task: Sync", "Task", "E0277"),
        ("type Response", "type Response: Send", "E0277"),
        ("Offset = i64", "Offset = u64", "E0308"),
        ("PORT: u16", "PORT: u32", "E0308"),
        ("offset: i64", "offset: i64, fsync: bool", "E0061"),
        ("<T: Clone>", "<T: Copy>", "E0277"),
        ("const fn", "fn", "E0015"),
        ("fsync() {}", &format!("fsync() {not_send}"), "cannot be sent"),
        ("(record: T) {}", &format!("(record: T) {not_send}"), "cannot be sent"),
        ("pub use crate::Epoch as Generation", "pub struct Generation(pub i32)", "E0308"),
        ("#[macro_export]", "", "E0432"),
    ] {
        let errors = fixture.errors(&replace(LIBRARY, old, new));
        assert!(errors.contains(error), "{old} → {new}: expected {error}, got {errors:?}");
    }
}

#[test]
fn compatible_changes_and_a_move_to_another_crate_compile() {
    let changes = [
        ("Timeout", "Timeout, Corrupt"),
        ("bytes: Vec<u8>", "pub crc: u32, buffer: String"),
        ("-> u64;", "-> u64; fn sleep(&self) {}"),
        ("<T: Clone>", "<T>"),
        ("pub fn truncate", "#[deprecated] pub const fn truncate"),
    ];
    let fixture = Fixture::new();
    let changed = changes.iter().fold(LIBRARY.to_string(), |source, (old, new)| replace(&source, old, new));
    fixture.build("lower.rs", &changed);
    assert_eq!(fixture.errors("extern crate lower; pub use lower::*;"), "");
}

#[test]
fn items_without_a_full_check_are_listed() {
    let list = Fixture::new().read("src/generated/unchecked.txt");
    let subjects: Vec<&str> = list.lines().filter_map(|line| Some(line.split_once(": ")?.0)).collect();
    assert_eq!(
        subjects,
        ["library::message", "library::respond", "library::token", "library::…::Token"],
        "{list}"
    );
}

#[test]
fn later_release_adds_its_new_items_and_removes_nothing() {
    let fixture = Fixture::new();
    let first = fixture.read("src/generated/library.rs");
    fixture.record("second", &replace(LIBRARY, "truncate(offset: i64)", "delete()"));
    let added = "\n// Released in second.\nconst _: () = { fn f() { library::delete() } };\n";
    assert_eq!(fixture.read("src/generated/library.rs"), first + added);
    assert_eq!(fixture.read("Cargo.toml"), "[dependencies]\nlibrary.workspace = true\n");
}

#[test]
fn internal_library_is_recorded_only_as_far_as_it_is_exported_again() {
    let lower = "pub struct Unexported; pub fn unexported() {} \
                 pub mod shown { #[derive(Clone)] pub struct Seed; impl Seed { pub fn next(&self) {} } } \
                 impl From<Unexported> for shown::Seed { fn from(_: Unexported) -> Self { Self } }";
    let upper = format!("{LIBRARY}\nextern crate lower; pub use lower::shown;");
    let fixture = Fixture::new();
    let unchecked = fixture.read("src/generated/unchecked.txt");
    let libraries = [
        Library { is_internal: true, ..fixture.document("lower", lower) },
        fixture.document("library", &upper),
    ];
    record(&fixture.0.path().join("tests/api"), "second", &libraries).unwrap();
    assert_eq!(fixture.read("src/generated/unchecked.txt"), unchecked);

    let errors = |lower: &str| {
        fixture.build("lower.rs", lower);
        fixture.errors(&upper)
    };
    assert_eq!(errors(&lower.replace("Unexported", "Renamed").replace("unexported", "renamed")), "");
    assert!(errors(&replace(lower, "fn next", "fn renamed")).contains("E0599"));
    assert!(errors(&replace(lower, "#[derive(Clone)]", "")).contains("E0277"));
}
