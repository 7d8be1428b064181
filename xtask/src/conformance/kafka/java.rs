//! Downloads Kafka's test jars, compiles our classes, and lists the tests.

use super::{default_state, file_error};
use crate::chaos::soak;
use crate::conformance::applications;
use crate::{Outcome, cargo, file_lock};
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;

pub(crate) const SOURCES: &str = "tests/conformance/kafka/src";
const CLIENTS: &str = "tests/clients";
const JUNIT_EXAMPLE: &str = "examples/testing/junit/src/test/java";
const POM: &str = "tests/conformance/kafka/pom.xml";

/// The JVM options that use the least CPU time in short runs.
pub(crate) const JVM_OPTIONS: [&str; 3] = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"];

/// A test method.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Test {
    /// The Maven artifact.
    pub(super) jar: String,
    /// The class with its package.
    pub(super) class: String,
    pub(super) method: String,
}

impl Test {
    pub(super) fn suite(&self) -> &str {
        self.class.rsplit_once('.').map_or(&self.class, |(_, name)| name)
    }
}

impl fmt::Display for Test {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        write!(f, "{}/{}.{}", self.jar, self.suite(), self.method)
    }
}

/// The jars and the compiled classes.
pub(super) struct Java {
    pub(super) kafka_version: String,
    pub(super) state: PathBuf,
    libs: PathBuf,
    classes: PathBuf,
}

/// Compiles the classes, and the programs of the client tests, of the soak and of `examples/testing`, which
/// need the same jars.
pub(crate) fn lint() -> Outcome {
    let java = Java::prepare(&default_state())?;
    let programs =
        sources(&[&[CLIENTS, JUNIT_EXAMPLE, soak::SOURCES][..], &applications::JAVA_SOURCES].concat())?;
    compile(&programs, &java.libs, &java.state.join("clients"))
}

/// The Java files in these directories of the repository.
pub(crate) fn sources(directories: &[&str]) -> Result<Vec<PathBuf>, String> {
    let lists = directories.iter().map(|directory| files(&cargo::root().join(directory), ".java"));
    Ok(lists.collect::<Result<Vec<_>, _>>()?.concat())
}

/// Every warning is an error.
pub(crate) fn compile(sources: &[PathBuf], libs: &Path, output: &Path) -> Outcome {
    let mut javac = Command::new("javac");
    javac.args(JVM_OPTIONS.map(|option| format!("-J{option}")));
    javac.args(["-proc:none", "-encoding", "UTF-8", "-Xlint:all", "-Werror", "-cp"]).arg(libs.join("*"));
    cargo::run_command(javac.arg("-d").arg(output).args(sources))
}

impl Java {
    pub(super) fn prepare(state: &Path) -> Result<Java, String> {
        let pom_path = cargo::root().join(POM);
        let pom = read(&pom_path)?;
        let version = pom.split_once("<kafka.version>").and_then(|(_, rest)| rest.split_once('<'));
        let kafka_version = version.ok_or(format!("{POM} has no kafka.version"))?.0.to_string();
        let libs = cached(state, "libs", &pom, |output| {
            let mut maven = Command::new("mvn");
            maven.args(["-q", "-B", "dependency:copy-dependencies", "-f"]).arg(&pom_path);
            // In CI another Maven runs at the same time, and Maven 3.8 does not lock its repository.
            maven.arg(format!("-Dmaven.repo.local={}", state.join("maven").display()));
            cargo::run_command(maven.arg(format!("-DoutputDirectory={}", output.display())))
        })?;
        let sources = sources(&[SOURCES])?;
        let texts: Vec<String> = sources.iter().map(|path| read(path)).collect::<Result<_, _>>()?;
        let classes = cached(state, "classes", (&pom, texts), |output| compile(&sources, &libs, output))?;
        Ok(Java { kafka_version, state: state.to_path_buf(), libs, classes })
    }

    /// The class path on which our class replaces the one that starts Kafka.
    pub(super) fn tidemark_class_path(&self) -> String {
        format!("{}:{}/*", self.classes.display(), self.libs.display())
    }

    pub(super) fn kafka_class_path(&self) -> String {
        format!("{}/*:{}", self.libs.display(), self.classes.display())
    }

    /// The jar that lets Mockito rewrite classes. Mockito cannot attach it itself: that uses a socket which
    /// is named after the process ID, and all our JVMs have the same one.
    pub(super) fn agent(&self) -> Result<PathBuf, String> {
        let is_agent = |jar: &PathBuf| jar.to_string_lossy().contains("/byte-buddy-agent-");
        files(&self.libs, ".jar")?.into_iter().find(is_agent).ok_or(format!("{POM} lacks byte-buddy-agent"))
    }

    /// All tests, in the order of their jars and classes.
    pub(super) fn tests(&self) -> Result<Vec<Test>, String> {
        let suffix = format!("-{}-test.jar", self.kafka_version);
        let catalog = cached(&self.state, "catalog", self.classes.file_name(), |output| {
            let mut java = Command::new("java");
            java.args(JVM_OPTIONS).args(["-cp", &self.kafka_class_path(), "tidemark.Catalog"]);
            java.stdout(std::fs::File::create(output).map_err(file_error(output))?);
            cargo::run_command(java.args(files(&self.libs, &suffix)?))
        })?;
        let parse = |line: &str| match line.split('\t').collect::<Vec<_>>()[..] {
            [jar, class, method] => {
                Ok(Test { jar: jar.replace(&suffix, ""), class: class.into(), method: method.into() })
            }
            _ => Err(format!("{}: invalid line: {line}", catalog.display())),
        };
        let mut tests: Vec<Test> = read(&catalog)?.lines().map(parse).collect::<Result<_, _>>()?;
        tests.sort();
        tests.dedup();
        Ok(tests)
    }
}

/// Returns the file or directory that `build` creates. It calls `build` once for each value of `inputs`.
fn cached(
    state: &Path,
    name: &str,
    inputs: impl Hash,
    build: impl FnOnce(&Path) -> Outcome,
) -> Result<PathBuf, String> {
    let mut hasher = DefaultHasher::new();
    inputs.hash(&mut hasher);
    let path = state.join(format!("{name}-{:016x}", hasher.finish()));
    let _lock = file_lock::lock(state)?;
    if !path.exists() {
        let partial = path.with_extension("partial");
        build(&partial)?;
        std::fs::rename(&partial, &path).map_err(file_error(&path))?;
    }
    Ok(path)
}

fn read(path: &Path) -> Result<String, String> {
    std::fs::read_to_string(path).map_err(file_error(path))
}

fn files(directory: &Path, suffix: &str) -> Result<Vec<PathBuf>, String> {
    let paths = directory.read_dir().and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let mut paths: Vec<PathBuf> = paths.map_err(file_error(directory))?;
    paths.retain(|path| path.to_string_lossy().ends_with(suffix));
    paths.sort();
    Ok(paths)
}
