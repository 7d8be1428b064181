//! The model of a cloud volume: its options, and its mount. The model is in `tests/bench-driver/volume`.

use crate::cargo;
use clap::value_parser;
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

// The default limits are those of AWS gp3. The latency is an assumption.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "The volume of the everyday rows")]
pub(super) struct Model {
    /// Give each node a model of a cloud volume instead of the local disk. Needs root and libfuse3-dev
    #[arg(id = "volume", long)]
    pub(super) is_selected: bool,
    /// The file system
    #[arg(long, requires = "volume", value_name = "NAME", default_value = "ext4")]
    #[arg(value_parser = ["ext4", "xfs"])]
    file_system: String,
    /// The latency of each read and write, in microseconds
    #[arg(long, requires = "volume", value_name = "N", default_value_t = 1000)]
    latency_us: u32,
    /// The mean of an exponentially distributed delay that is added to that latency
    #[arg(long, requires = "volume", value_name = "N", default_value_t = 0)]
    jitter_us: u32,
    /// The limit on operations per second
    #[arg(long, requires = "volume", value_name = "N", default_value_t = 3000)]
    #[arg(value_parser = value_parser!(u32).range(1..))]
    iops: u32,
    /// The limit on MiB per second
    #[arg(long, requires = "volume", value_name = "N", default_value_t = 125)]
    #[arg(value_parser = value_parser!(u32).range(1..))]
    mibs: u32,
    /// The kernel's read-ahead
    #[arg(long, requires = "volume", value_name = "N", default_value_t = 128)]
    read_ahead_kib: u32,
    /// The size of each volume, which is held in memory
    #[arg(long, requires = "volume", value_name = "N", default_value_t = 4)]
    #[arg(value_parser = value_parser!(u32).range(1..=1024))]
    volume_gib: u32,
}

impl Model {
    /// The default model with this bandwidth and size.
    pub(super) fn with_bandwidth(mibs: u32, volume_gib: u32) -> Model {
        Model {
            is_selected: true,
            file_system: "ext4".to_string(),
            latency_us: 1000,
            jitter_us: 0,
            iops: 3000,
            mibs,
            read_ahead_kib: 128,
            volume_gib,
        }
    }

    /// The disk's name in the manual's results, if they have a section for it.
    pub(super) fn published_name(&self) -> Option<&'static str> {
        match (&*self.file_system, self.latency_us, self.jitter_us, self.read_ahead_kib, self.iops, self.mibs)
        {
            _ if !self.is_selected => Some("local"),
            ("ext4", 1000, 0, 128, 3000, 125) => Some("volume"),
            ("ext4", 1000, 0, 128, 12_000, 500) => Some("fast-volume"),
            _ => None,
        }
    }

    /// The disk, for the setup line.
    pub(super) fn description(&self) -> String {
        let Model { file_system, latency_us, jitter_us, iops, mibs, read_ahead_kib, .. } = self;
        if !self.is_selected {
            return "data on the local disk".to_string();
        }
        format!(
            "data on the volume model with {file_system}, {iops} IOPS, {mibs} MiB/s, {latency_us} µs of \
             latency, {jitter_us} µs of jitter and {read_ahead_kib} KiB of read-ahead"
        )
    }

    /// Mounts an empty volume below `dir`, which must not exist.
    pub(super) fn mount(&self, dir: &Path) -> Result<Volume, String> {
        let mebibytes = self.volume_gib * 1024;
        let numbers = [self.read_ahead_kib, mebibytes, self.latency_us, self.jitter_us, self.iops, self.mibs];
        let mut command = Command::new("bash");
        command.arg(cargo::root().join("tests/bench-driver/volume/mount.sh")).arg(dir);
        command.arg(&self.file_system).args(numbers.map(|number| number.to_string()));
        // In its own process group, the script survives Ctrl-C and unmounts the volume.
        command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut script = command.spawn().map_err(|why| format!("bash: {why}"))?;
        let mut lines = BufReader::new(script.stdout.take().expect("stdout is a pipe")).lines();
        let volume = Volume { script, path: dir.join("fs") };
        match lines.next() {
            Some(Ok(line)) if line == "ready" => Ok(volume),
            _ => Err(format!(
                "cannot mount the volume: it needs root, a C compiler, libfuse3-dev and mkfs.{}",
                self.file_system
            )),
        }
    }
}

/// A mounted volume. Dropping it unmounts it, and waits until no process has a file open on it.
pub(super) struct Volume {
    script: Child,
    pub(super) path: PathBuf,
}

impl Volume {
    /// Blocks all writes to the file system until the result is dropped.
    pub(super) fn freeze(&self) -> Result<Frozen, String> {
        // The script thaws when its standard input closes, which also happens if this process is killed.
        let script = r#"PATH=$PATH:/usr/sbin:/sbin
            mountpoint -q "$0" && fsfreeze --freeze "$0" || exit
            trap '' PIPE; echo frozen; read -r _; fsfreeze --unfreeze "$0""#;
        let mut command = Command::new("sh");
        command.args(["-c", script]).arg(&self.path);
        command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut frozen = Frozen(command.spawn().map_err(|why| format!("sh: {why}"))?);
        match BufReader::new(frozen.0.stdout.take().expect("stdout is a pipe")).lines().next() {
            Some(Ok(_)) => Ok(frozen),
            _ => Err(format!("cannot freeze {}", self.path.display())),
        }
    }
}

/// A frozen volume. Dropping it thaws the volume.
pub(super) struct Frozen(Child);

impl Drop for Frozen {
    fn drop(&mut self) {
        // The wait first closes the script's standard input.
        let _ = self.0.wait();
    }
}

impl Drop for Volume {
    fn drop(&mut self) {
        // The wait first closes the script's standard input.
        let _ = self.script.wait();
    }
}
