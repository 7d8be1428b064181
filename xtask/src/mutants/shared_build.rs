//! Builds a copy of the tree that holds many mutants behind a run-time switch.
//!
//! A mutant that cannot be behind the switch, or that breaks the build, is left out with its reason. The
//! caller then builds it on its own.

use super::copy;
use super::file::Mutant;
use super::switch::{self, Bodies, Switched};
use crate::cargo;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};

/// A copy of the tree, and the cargo command that compiles it.
pub(super) struct SharedBuild {
    root: PathBuf,
    folder: PathBuf,
    arguments: Vec<String>,
    /// Keeps a second command from editing the same copy.
    _lock: File,
}

/// The output of a failed build.
pub(super) struct Errors {
    pub(super) text: String,
    /// For each error, the files and bytes that it points at. Its primary locations come first.
    pub(super) locations: Vec<Vec<(String, usize)>>,
}

/// The mutants that are behind the switch, by their index in the caller's list.
type Planted<'a> = BTreeMap<usize, (&'a Mutant, Bodies)>;

impl SharedBuild {
    /// Uses `folder` for the copy and its build output. `arguments` are cargo's.
    pub(super) fn new(root: &Path, folder: &Path, arguments: &[&str]) -> Result<SharedBuild, String> {
        let lock = std::fs::create_dir_all(folder).and_then(|()| File::create(folder.join("lock")));
        let lock = lock.map_err(|error| format!("{}: {error}", folder.display()))?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => format!("another command is using {}", folder.display()),
            TryLockError::Error(error) => format!("{}: {error}", folder.display()),
        })?;
        let arguments = arguments.iter().map(|word| word.to_string()).collect();
        Ok(SharedBuild { root: root.to_path_buf(), folder: folder.to_path_buf(), arguments, _lock: lock })
    }

    /// The build of the simulator, which all commands share.
    pub(super) fn of_simulator(root: &Path, profile: &str) -> Result<SharedBuild, String> {
        let arguments = ["build", "--package", "tidemark-sim", "--profile", profile];
        SharedBuild::new(root, &cargo::target_dir().join("mutants/build"), &arguments)
    }

    /// The copy of the tree.
    pub(super) fn tree(&self) -> PathBuf {
        self.folder.join("tree")
    }

    /// Cargo's output directory.
    pub(super) fn target(&self) -> PathBuf {
        self.folder.join("target")
    }

    /// Builds the copy with as many of the mutants as possible. Returns the others, each with its reason.
    pub(super) fn build<'a>(&self, mutants: &[&'a Mutant]) -> Result<Vec<(&'a Mutant, String)>, String> {
        let (mut planted, mut left_out) = (Planted::new(), Vec::new());
        let mut sources = BTreeMap::new();
        for (number, &mutant) in mutants.iter().enumerate() {
            let bodies = read(&self.root.join(&mutant.file)).and_then(|text| {
                let original = sources.entry(mutant.file.as_str()).or_insert(text);
                switch::changed_bodies(original, &mutant.apply(original)?)
            });
            match bodies {
                Ok(bodies) => drop(planted.insert(number, (mutant, bodies))),
                Err(why) => left_out.push((mutant, why)),
            }
        }
        loop {
            let files = self.write(&sources, &planted, planted.len())?;
            let Some(errors) = self.compile()? else { return Ok(left_out) };
            if errors.locations.is_empty() {
                return Err(format!("the build failed without a compiler error:\n{}", errors.text));
            }
            let mut causes = errors.causes(&files);
            if causes.is_empty() {
                eprintln!("{}\nno error points at a mutant; searching for the cause", errors.text.trim_end());
                causes.insert(self.bisect(&sources, &planted)?);
            }
            for (mutant, _) in causes.iter().filter_map(|number| planted.remove(number)) {
                left_out.push((mutant, "it breaks the shared build".to_string()));
            }
        }
    }

    /// After [`SharedBuild::build`], builds the copy with a mutant that is always active. Other files keep
    /// their switches, so that cargo does not compile lower crates again.
    pub(super) fn build_alone(&self, mutant: &Mutant) -> Result<(), String> {
        let mutated = mutant.apply(&read(&self.root.join(&mutant.file))?)?;
        let path = self.tree().join(&mutant.file);
        let write =
            |text| std::fs::write(&path, text).map_err(|error| format!("{}: {error}", path.display()));
        let shared = read(&path)?;
        write(mutated)?;
        let errors = self.compile();
        write(shared)?;
        errors?.map_or(Ok(()), |errors| Err(format!("it does not compile:\n{}", errors.text.trim_end())))
    }

    /// Builds a copy in which these files have another text.
    pub(super) fn compile_edited(&self, edited: &BTreeMap<&str, &str>) -> Result<Option<Errors>, String> {
        copy::refresh(&self.root, &self.tree(), edited)?;
        self.compile()
    }

    /// Updates the copy, with the first `count` planted mutants.
    fn write<'a>(
        &self,
        sources: &BTreeMap<&'a str, String>,
        planted: &Planted,
        count: usize,
    ) -> Result<BTreeMap<&'a str, Switched>, String> {
        let mut files = BTreeMap::new();
        for (&file, original) in sources {
            let all = planted.iter().take(count).map(|(number, (mutant, bodies))| (*number, *mutant, bodies));
            let own: Vec<_> = all.filter(|(_, mutant, _)| mutant.file == file).collect();
            files.insert(file, switch::plant(original, &own));
        }
        let edited = files.iter().map(|(file, switched)| (*file, switched.text.as_str())).collect();
        copy::refresh(&self.root, &self.tree(), &edited)?;
        Ok(files)
    }

    /// Finds a mutant that breaks the build, when no error points at one.
    fn bisect(&self, sources: &BTreeMap<&str, String>, planted: &Planted) -> Result<usize, String> {
        let errors_with = |count| self.write(sources, planted, count).and_then(|_| self.compile());
        if let Some(errors) = errors_with(0)? {
            return Err(format!("the tree does not compile without mutants:\n{}", errors.text));
        }
        let (mut good, mut bad) = (0, planted.len());
        while bad - good > 1 {
            let middle = good.midpoint(bad);
            if errors_with(middle)?.is_some() { bad = middle } else { good = middle }
        }
        planted.keys().nth(good).copied().ok_or_else(|| "the same build failed and then passed".to_string())
    }

    fn compile(&self) -> Result<Option<Errors>, String> {
        let output = cargo::command(&[])
            .args(&self.arguments)
            .args(["--quiet", "--keep-going", "--message-format", "json"])
            // In the copy, cargo would add the flags of its config file to those of the root's.
            .current_dir(&self.root)
            .arg("--manifest-path")
            .arg(self.tree().join("Cargo.toml"))
            .env("CARGO_TARGET_DIR", self.target())
            .output()
            .map_err(|error| format!("cargo: {error}"))?;
        if output.status.success() {
            return Ok(None);
        }
        let mut errors = Errors { text: String::new(), locations: Vec::new() };
        for line in String::from_utf8_lossy(&output.stdout).lines() {
            let line: Value = serde_json::from_str(line).unwrap_or_default();
            let message = &line["message"];
            if message["level"] == "error" {
                errors.text.push_str(message["rendered"].as_str().unwrap_or_default());
                errors.locations.push(locations(message));
            }
        }
        errors.text.push_str(&String::from_utf8_lossy(&output.stderr));
        Ok(Some(errors))
    }
}

impl Errors {
    /// For each error, the mutants at the first of its locations that has any.
    fn causes(&self, files: &BTreeMap<&str, Switched>) -> BTreeSet<usize> {
        let mutants_at = |(file, byte): &(String, usize)| {
            Some(files.get(file.as_str())?.mutants_at(*byte)).filter(|mutants| !mutants.is_empty())
        };
        self.locations.iter().filter_map(|error| error.iter().find_map(mutants_at)).flatten().collect()
    }
}

/// The locations in one of rustc's diagnostics, including those of its notes and of macro calls.
fn locations(message: &Value) -> Vec<(String, usize)> {
    let mut spans: Vec<&Value> = message["spans"].as_array().into_iter().flatten().collect();
    spans.sort_by_key(|span| span["is_primary"] != true);
    let mut found = Vec::new();
    for mut span in spans {
        while let (Some(file), Some(byte)) = (span["file_name"].as_str(), span["byte_start"].as_u64()) {
            found.push((file.to_string(), byte as usize));
            span = &span["expansion"]["span"];
        }
    }
    found.extend(message["children"].as_array().into_iter().flatten().flat_map(locations));
    found
}

fn read(path: &Path) -> Result<String, String> {
    std::fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
}

#[cfg(test)]
#[path = "shared_build_test.rs"]
mod tests;
