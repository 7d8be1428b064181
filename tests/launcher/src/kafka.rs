//! Finds or fetches the release of Apache Kafka with which Tidemark is compared, and builds its command.

use crate::Program;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The Kafka release that is fetched unless `KAFKA_LIBS` has another.
const VERSION: &str = "4.4.0";

/// The heap settings of Kafka's start script.
const HEAP: &[&str] = &["-Xmx1g", "-Xms1g", "-XX:+UseG1GC"];

/// A Kafka installation.
pub struct Kafka {
    libs: PathBuf,
    /// The version of the jars in `libs`.
    pub version: String,
}

impl Kafka {
    /// Returns Kafka if a JDK is installed and the jars are in `KAFKA_LIBS` or in `home`, or can be fetched
    /// with Maven.
    pub fn find(home: &Path) -> Option<Kafka> {
        if !quietly(Command::new("java").arg("-version")) {
            return None;
        }
        let libs = match std::env::var_os("KAFKA_LIBS") {
            Some(libs) => PathBuf::from(libs),
            None => home.join(format!("kafka-{VERSION}")),
        };
        if installed_version(&libs).is_none() && !fetch(&libs) {
            return None;
        }
        Some(Kafka { version: installed_version(&libs)?, libs })
    }

    /// The class path of the broker and the Java client.
    pub fn class_path(&self) -> String {
        format!("{}/*", self.libs.display())
    }

    /// The broker, with these further options of the JVM.
    pub fn program(&self, options: &[&str]) -> Program {
        let class_path = self.class_path();
        let words = [&["java"], options, HEAP, &["-cp", &class_path]].concat();
        Program::Kafka(words.into_iter().map(str::to_owned).collect())
    }
}

fn installed_version(libs: &Path) -> Option<String> {
    let mut files = fs::read_dir(libs).ok()?.flatten();
    files.find_map(|file| version_of(file.file_name().to_str()?).map(str::to_string))
}

/// The version in a file name, if the file is the broker's jar.
fn version_of(name: &str) -> Option<&str> {
    let version = name.strip_prefix("kafka_2.13-")?.strip_suffix(".jar")?;
    version.chars().all(|c| c.is_ascii_digit() || c == '.').then_some(version)
}

/// Copies Kafka's jars into `libs` with Maven.
fn fetch(libs: &Path) -> bool {
    let Some(home) = libs.parent() else { return false };
    let pom = format!(
        "<project xmlns=\"http://maven.apache.org/POM/4.0.0\">\n\
         <modelVersion>4.0.0</modelVersion>\n\
         <groupId>tidemark</groupId><artifactId>peer</artifactId><version>1</version>\n\
         <dependencies><dependency>\n\
         <groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>{VERSION}</version>\n\
         </dependency></dependencies>\n\
         </project>\n"
    );
    if fs::create_dir_all(home).and_then(|()| fs::write(home.join("pom.xml"), pom)).is_err() {
        return false;
    }
    println!("fetching Apache Kafka {VERSION} …");
    let mut maven = Command::new("mvn");
    maven.args(["-q", "-B", "dependency:copy-dependencies", "-DincludeScope=runtime"]);
    maven.arg(format!("-DoutputDirectory={}", libs.display())).current_dir(home);
    quietly(&mut maven)
}

/// Runs a command with its output discarded, and returns whether it succeeded.
fn quietly(command: &mut Command) -> bool {
    let ran = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status();
    ran.is_ok_and(|status| status.success())
}

#[cfg(test)]
#[path = "kafka_test.rs"]
mod tests;
