//! Tests which commit counts as passed, in a real repository.

use super::*;
use std::process::Command;
use tempfile::TempDir;

struct Checkout {
    root: TempDir,
    target: TempDir,
}

impl Checkout {
    fn new() -> Checkout {
        let checkout = Checkout { root: TempDir::new().unwrap(), target: TempDir::new().unwrap() };
        checkout.git(&["init"]);
        checkout.edit("first");
        checkout.commit();
        checkout
    }

    fn git(&self, args: &[&str]) -> String {
        let mut git = Command::new("git");
        git.args(["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]);
        dist::output_of(git.args(args).current_dir(&self.root)).unwrap().trim().to_string()
    }

    fn edit(&self, text: &str) {
        std::fs::write(self.root.path().join("file"), text).unwrap();
    }

    fn commit(&self) -> String {
        self.git(&["add", "--all"]);
        self.git(&["commit", "--message=change"]);
        self.git(&["rev-parse", "HEAD"])
    }

    /// Passes a check, during which `meanwhile` runs.
    fn pass(&self, meanwhile: impl FnOnce()) {
        let candidate = Candidate(git::clean_head(self.root.path()));
        meanwhile();
        candidate.record_in(self.root.path(), &self.target.path().join("passed")).unwrap();
    }

    fn base(&self) -> Option<String> {
        recorded(self.root.path(), &self.target.path().join("passed"))
    }
}

#[test]
fn base_stays_at_the_commit_that_passed_until_a_later_one_passes() {
    let checkout = Checkout::new();
    assert_eq!(checkout.base(), None);
    checkout.pass(|| {});
    let first = checkout.git(&["rev-parse", "HEAD"]);
    checkout.edit("second");
    let second = checkout.commit();
    assert_eq!(checkout.base(), Some(first));
    checkout.pass(|| {});
    assert_eq!(checkout.base(), Some(second));
}

#[test]
fn run_that_tested_other_files_than_a_commit_records_nothing() {
    let checkout = Checkout::new();
    checkout.pass(|| checkout.edit("during the run"));
    checkout.pass(|| {});
    checkout.pass(|| drop(checkout.commit()));
    checkout.pass(|| {
        checkout.edit("committed during the run");
        checkout.commit();
    });
    assert_eq!(checkout.base(), None);
}

#[test]
fn commit_that_the_repository_lacks_is_no_base() {
    let checkout = Checkout::new();
    std::fs::write(checkout.target.path().join("passed"), "1".repeat(40)).unwrap();
    assert_eq!(checkout.base(), None);
}
