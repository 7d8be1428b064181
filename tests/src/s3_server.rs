//! Runs a server with S3's API on loopback: moto, or the SeaweedFS binary that `TIDEMARK_WEED` names.

use crate::broker::{DEADLINE, directory};
use crate::tools::{python, run};
use launcher::{Process, free_port, listens};
use std::process::Command;
use tempfile::TempDir;

const IDENTITIES: &str = r#"{"identities": [{"name": "test", "actions": ["Admin"],
    "credentials": [{"accessKey": "dummy-key", "secretKey": "dummy-secret"}]}]}"#;

/// A server with the bucket `archive`. Dropping it kills the process.
pub struct S3Server {
    process: Option<Process>,
    /// The port of the API, and those of SeaweedFS's other services.
    ports: [u16; 8],
    directory: TempDir,
}

impl S3Server {
    /// Returns None if Python lacks moto.
    pub fn start() -> Option<S3Server> {
        let mut server =
            S3Server { process: None, ports: [(); 8].map(|()| free_port()), directory: directory() };
        server.spawn()?;
        let mut create = Command::new("curl");
        create.args([
            "-sS",
            "--fail",
            "--noproxy",
            "*",
            "--retry",
            "30",
            "--retry-delay",
            "1",
            "--retry-all-errors",
        ]);
        create.args(["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "dummy-key:dummy-secret", "-X", "PUT"]);
        run(create.arg(format!("{}/archive", server.endpoint())), b"").expect("creating the bucket");
        Some(server)
    }

    /// Whether it is SeaweedFS, which checks signatures and keeps its objects on disk.
    pub fn is_real() -> bool {
        std::env::var_os("TIDEMARK_WEED").is_some()
    }

    /// Kills a real server, and starts it again.
    pub fn restart(&mut self) {
        assert!(self.process.is_some(), "the server is running");
        self.kill_or_start();
        self.kill_or_start();
    }

    /// Kills a real server that is running, and starts one that was killed.
    pub fn kill_or_start(&mut self) {
        assert!(S3Server::is_real(), "moto would lose its objects");
        match self.process.take() {
            Some(process) => process.kill().expect("killing"),
            None => self.spawn().expect("SeaweedFS needs no Python"),
        }
    }

    /// The options of a client. With explicit keys, it looks for no credentials elsewhere.
    pub fn options(&self) -> [(&'static str, String); 4] {
        [
            ("endpoint", self.endpoint()),
            ("region", "us-east-1".to_owned()),
            ("access.key.id", "dummy-key".to_owned()),
            ("secret.access.key", "dummy-secret".to_owned()),
        ]
    }

    /// The settings of a broker that uses the bucket.
    pub fn settings(&self) -> Vec<String> {
        let all = self.options().into_iter().chain([("url", "s3://archive/cluster".to_owned())]);
        all.map(|(name, value)| format!("tidemark.remote.storage.{name}={value}")).collect()
    }

    fn endpoint(&self) -> String {
        format!("http://127.0.0.1:{}", self.ports[0])
    }

    fn spawn(&mut self) -> Option<()> {
        let (home, port) = (self.directory.path(), self.ports[0]);
        let mut command = match std::env::var_os("TIDEMARK_WEED") {
            Some(weed) => self.seaweedfs(Command::new(weed)),
            None => {
                let mut moto = Command::new(python()?);
                moto.args(["-m", "moto.server", "--host", "127.0.0.1", "--port", &port.to_string()]);
                moto
            }
        };
        command.env_clear().env("HOME", home).env("AWS_EC2_METADATA_DISABLED", "true").current_dir(home);
        let mut process =
            Process::spawn("the S3 server", &mut command, &home.join("server.log")).expect("starting");
        process.wait_until_ready(DEADLINE, || listens(port)).expect("waiting for the S3 server");
        self.process = Some(process);
        Some(())
    }

    fn seaweedfs(&self, mut weed: Command) -> Command {
        std::fs::write(self.directory.path().join("s3.json"), IDENTITIES).expect("writing the identities");
        weed.args(["server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3", "-s3.config=s3.json"]);
        weed.args(["-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=512"]);
        weed.args(["-volume.max=64", "-volume.preStopSeconds=0", "-s3.port.iceberg=0"]);
        for (service, ports) in ["s3", "master", "volume", "filer"].into_iter().zip(self.ports.chunks(2)) {
            weed.args([
                format!("-{service}.port={}", ports[0]),
                format!("-{service}.port.grpc={}", ports[1]),
            ]);
        }
        weed
    }
}
