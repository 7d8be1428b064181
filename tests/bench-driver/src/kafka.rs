//! Runs Apache Kafka for comparison, from Maven jars, in combined mode and with its default settings.

use super::broker::{CLUSTER_ID, NodeConfig};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The Kafka release that is fetched unless `KAFKA_LIBS` has another.
const VERSION: &str = "4.4.0";

/// The heap settings of Kafka's start script.
const HEAP: &[&str] = &["-Xmx1g", "-Xms1g", "-XX:+UseG1GC"];

/// A Kafka installation.
pub(super) struct Kafka {
    libs: PathBuf,
    /// The version of the jars in `libs`.
    pub(super) version: String,
}

impl Kafka {
    /// Returns Kafka if a JDK is installed and the jars are in `KAFKA_LIBS` or in `home`, or can be fetched
    /// with Maven.
    pub(super) fn find(home: &Path) -> Option<Kafka> {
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
    pub(super) fn class_path(&self) -> String {
        format!("{}/*", self.libs.display())
    }

    /// Formats an empty node under `dir` and returns the command that starts it.
    pub(super) fn node(&self, dir: &Path, config: &NodeConfig, flush: &str) -> Result<Vec<String>, String> {
        let (id, port, controller_port) = (config.id, config.port, config.controller_port());
        let controller_port = controller_port.ok_or("every Kafka node must also be a controller")?;
        let voters = config.voters();
        let with_path = |error: std::io::Error| format!("{}: {error}", dir.display());
        fs::create_dir_all(dir).map_err(with_path)?;
        let properties = dir.join("server.properties");
        let text = format!(
            "process.roles=broker,controller\n\
             node.id={id}\n\
             controller.quorum.voters={voters}\n\
             listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller_port}\n\
             advertised.listeners=PLAINTEXT://127.0.0.1:{port}\n\
             controller.listener.names=CONTROLLER\n\
             inter.broker.listener.name=PLAINTEXT\n\
             log.dirs={}\n\
             offsets.topic.replication.factor=1\n\
             log.flush.interval.messages={flush}\n",
            dir.join("data").display()
        );
        fs::write(&properties, text).map_err(with_path)?;
        let class_path = self.class_path();
        let mut format = Command::new("java");
        format.args(["-cp", &class_path, "kafka.tools.StorageTool", "format"]);
        format.args(["-t", CLUSTER_ID, "-c"]).arg(&properties);
        if !quietly(&mut format) {
            return Err("cannot format Kafka's data directory".to_string());
        }
        let mut command = vec!["java".to_string()];
        command.extend(HEAP.iter().map(|word| word.to_string()));
        command.extend(["-cp".to_string(), class_path, "kafka.Kafka".to_string()]);
        command.push(properties.display().to_string());
        Ok(command)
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
