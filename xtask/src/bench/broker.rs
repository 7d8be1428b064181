//! Configures, starts and stops a broker under measurement.

use super::Programs;
use super::machine::free_port;
use super::rows::Mode;
use std::fs::{self, File};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// Timeout for a broker to start listening.
const PATIENCE: Duration = Duration::from_secs(60);
/// Timeout for a clean shutdown, which closes every file.
const STOP_PATIENCE: Duration = Duration::from_secs(300);

/// The ID of every cluster. Any 16 bytes in unpadded URL-safe base64 are valid.
pub(super) const CLUSTER_ID: &str = "dGlkZW1hcmstYmVuY2gtMQ";

/// The broker implementation under measurement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Who {
    Tidemark,
    Kafka,
}

/// The command, address and data directory of a broker.
pub(super) struct Recipe {
    pub(super) command: Vec<String>,
    pub(super) addr: SocketAddr,
    dir: PathBuf,
}

/// A node's ID and ports. Every node is also a controller.
pub(super) struct Place {
    /// The node ID, from 1.
    pub(super) id: usize,
    /// The client listener port.
    pub(super) port: u16,
    /// The controller listener ports of all nodes, in ID order.
    pub(super) controllers: Vec<u16>,
}

impl Place {
    pub(super) fn controller_port(&self) -> u16 {
        self.controllers[self.id - 1]
    }

    /// `controller.quorum.voters`.
    pub(super) fn voters(&self) -> String {
        let voters = self.controllers.iter().enumerate();
        let voters: Vec<String> = voters.map(|(at, port)| format!("{}@127.0.0.1:{port}", at + 1)).collect();
        voters.join(",")
    }
}

/// A broker process. Dropping it kills the process and removes its data.
pub(super) struct Broker {
    child: Child,
    recipe: Recipe,
}

impl Recipe {
    /// Prepares the empty data directory of a single-node cluster.
    pub(super) fn new(who: Who, mode: Mode, programs: &Programs) -> Result<Recipe, String> {
        let place = Place { id: 1, port: free_port()?, controllers: vec![free_port()?] };
        Recipe::at(&place, who, mode, programs)
    }

    /// Prepares a node's empty data directory.
    pub(super) fn at(place: &Place, who: Who, mode: Mode, programs: &Programs) -> Result<Recipe, String> {
        let port = place.port;
        let dir = programs.scratch.join(format!("{who:?}-{port}").to_lowercase());
        let _ = fs::remove_dir_all(&dir);
        fs::create_dir_all(&dir).map_err(|error| format!("{}: {error}", dir.display()))?;
        let command = match who {
            Who::Tidemark => tidemark(&programs.tidemark, &dir, place, mode),
            Who::Kafka => {
                let kafka = programs.kafka.as_ref().ok_or("there is no peer")?;
                kafka.node(&dir, place, mode.flush_interval())?
            }
        };
        Ok(Recipe { command, addr: SocketAddr::from((Ipv4Addr::LOCALHOST, port)), dir })
    }
}

impl Recipe {
    /// The file that receives the process's output.
    fn said(&self) -> PathBuf {
        self.dir.join("said")
    }
}

impl Drop for Recipe {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.dir);
    }
}

impl Broker {
    /// Starts the broker and waits until it listens.
    pub(super) fn start(recipe: Recipe) -> Result<Broker, String> {
        let mut broker = Broker::spawn(recipe)?;
        broker.wait()?;
        Ok(broker)
    }

    /// Starts the broker. Its output goes to a file, which is quoted if it fails.
    pub(super) fn spawn(recipe: Recipe) -> Result<Broker, String> {
        Ok(Broker { child: child(&recipe)?, recipe })
    }

    /// Restarts the broker on its existing data, killing it first if it is still running.
    pub(super) fn spawn_again(&mut self) -> Result<(), String> {
        self.kill();
        self.child = child(&self.recipe)?;
        Ok(())
    }

    /// Waits until the broker listens.
    pub(super) fn wait(&mut self) -> Result<(), String> {
        let began = Instant::now();
        while TcpStream::connect_timeout(&self.recipe.addr, Duration::from_millis(200)).is_err() {
            let ended = self.child.try_wait().ok().flatten();
            if ended.is_some() || began.elapsed() > PATIENCE {
                let said = fs::read_to_string(self.recipe.said()).unwrap_or_default();
                let tail: Vec<&str> = said.lines().rev().take(5).collect();
                return Err(format!("{} does not start: {}", self.recipe.command[0], tail.join(" | ")));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    }

    /// Sends SIGKILL, unless the process has exited.
    pub(super) fn kill(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// Sends SIGTERM and waits for the process to exit.
    pub(super) fn stop(&mut self) -> Result<(), String> {
        let told = Command::new("kill").args(["-TERM", &self.pid().to_string()]).status();
        told.map_err(|error| format!("kill: {error}"))?;
        let began = Instant::now();
        while self.child.try_wait().map_err(|error| error.to_string())?.is_none() {
            if began.elapsed() > STOP_PATIENCE {
                return Err(format!("{} does not stop", self.recipe.command[0]));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    }

    pub(super) fn addr(&self) -> SocketAddr {
        self.recipe.addr
    }

    pub(super) fn pid(&self) -> u32 {
        self.child.id()
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        self.kill();
    }
}

fn child(recipe: &Recipe) -> Result<Child, String> {
    let said = recipe.said();
    let file = File::options().create(true).append(true).open(&said);
    let file = file.map_err(|error| format!("{}: {error}", said.display()))?;
    let also = file.try_clone().map_err(|error| error.to_string())?;
    Command::new(&recipe.command[0])
        .args(&recipe.command[1..])
        .stdin(Stdio::null())
        .stdout(file)
        .stderr(also)
        .spawn()
        .map_err(|error| format!("{}: {error}", recipe.command[0]))
}

fn tidemark(program: &Path, dir: &Path, place: &Place, mode: Mode) -> Vec<String> {
    let mut command = vec![program.display().to_string()];
    let port = place.port;
    let mut settings = vec![
        format!("log.dirs={}", dir.join("data").display()),
        format!("log.flush.interval.messages={}", mode.flush_interval()),
    ];
    if place.controllers.len() == 1 {
        settings.push(format!("listeners=PLAINTEXT://127.0.0.1:{port}"));
    } else {
        let controller = place.controller_port();
        settings.extend([
            format!("node.id={}", place.id),
            format!("listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}"),
            "controller.listener.names=CONTROLLER".to_string(),
            format!("controller.quorum.voters={}", place.voters()),
            format!("tidemark.cluster.id={CLUSTER_ID}"),
        ]);
    }
    for setting in settings {
        command.extend(["--set".to_string(), setting]);
    }
    command
}
