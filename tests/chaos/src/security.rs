//! The certificates, users and settings of a run with `--secure`.
//!
//! Clients, replication and controllers each have a SASL_SSL listener with SCRAM. The nodes log in as `node`
//! and the tools as `admin`, which are super users. The stock clients log in as `client`, which has only
//! ACLs.

use crate::host::Host;
use crate::node::{CLIENT_PORT, CONTROLLER_PORT};
use crate::tools::{path_error, run};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The port of the inter-broker listener.
const REPLICATION_PORT: u16 = 9094;

/// The ports of all listeners.
pub const TLS_PORTS: [u16; 3] = [CLIENT_PORT, CONTROLLER_PORT, REPLICATION_PORT];

/// The user of the tools.
pub const ADMIN: &str = "admin";
/// The user of the stock clients.
pub const CLIENT: &str = "client";
const NODE: &str = "node";

const MECHANISM: &str = "SCRAM-SHA-512";

/// The options of `tidemark acls add` that allow the workloads, but not the creation of topics.
pub const CLIENT_ACLS: [&str; 3] = [
    "--operation=read,write --topic=*",
    "--operation=read --group=*",
    "--operation=write --transactional-id=*",
];

/// The security files of a run.
pub struct Security {
    dir: PathBuf,
}

impl Security {
    /// Writes a CA and the properties of the tools to `dir`.
    pub fn new(dir: &Path) -> Result<Security, String> {
        let security = Security { dir: dir.to_owned() };
        let mut request = security.openssl_request("ca.key", "/CN=chaos-ca");
        run(request.args(["-addext", "basicConstraints=critical,CA:TRUE", "-out", "ca.pem"]))?;
        for user in [ADMIN, CLIENT] {
            let settings = [
                "security.protocol=SASL_SSL".to_string(),
                format!("sasl.mechanism={MECHANISM}"),
                format!("sasl.jaas.config={}", jaas(user)),
                format!("ssl.truststore.location={}", security.ca().display()),
            ];
            let path = security.properties(user);
            std::fs::write(&path, settings.join("\n")).map_err(|why| path_error(&path, why))?;
        }
        Ok(security)
    }

    /// The CA's certificate.
    pub fn ca(&self) -> PathBuf {
        self.dir.join("ca.pem")
    }

    /// The file for `--command-config`.
    pub fn properties(&self, user: &str) -> PathBuf {
        self.dir.join(format!("{user}.properties"))
    }

    /// The variables from which the programs in `tests/chaos/clients` take their login.
    pub fn client_environment(&self) -> [(&'static str, String); 3] {
        let ca = self.ca().display().to_string();
        [("CHAOS_CA_FILE", ca), ("CHAOS_USER", CLIENT.to_string()), ("CHAOS_PASSWORD", password(CLIENT))]
    }

    /// The arguments of `tidemark format` that create the users.
    pub fn format_arguments(&self) -> [String; 3] {
        [NODE, ADMIN, CLIENT]
            .map(|user| format!("--add-scram={MECHANISM}=[name={user},password={}]", password(user)))
    }

    /// The listeners and the security settings of the node on `host`.
    pub fn settings(&self, host: &Host) -> Vec<String> {
        let names = ["CLIENT", "CONTROLLER", "REPLICATION"];
        let listeners =
            names.iter().zip(TLS_PORTS).map(|(name, port)| format!("{name}://{}:{port}", host.address));
        let mut settings = vec![
            format!("listeners={}", listeners.collect::<Vec<_>>().join(",")),
            format!(
                "listener.security.protocol.map={}",
                names.map(|name| format!("{name}:SASL_SSL")).join(",")
            ),
            "inter.broker.listener.name=REPLICATION".to_string(),
            format!("ssl.keystore.location={}", self.keystore(host).display()),
            format!("ssl.truststore.location={}", self.ca().display()),
            format!("sasl.enabled.mechanisms={MECHANISM}"),
            format!("sasl.mechanism.inter.broker.protocol={MECHANISM}"),
            format!("sasl.mechanism.controller.protocol={MECHANISM}"),
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer".to_string(),
            format!("super.users=User:{NODE};User:{ADMIN}"),
        ];
        let prefixes = names.map(|name| format!("listener.name.{name}.{MECHANISM}").to_lowercase());
        settings.extend(prefixes.map(|prefix| format!("{prefix}.sasl.jaas.config={}", jaas(NODE))));
        settings
    }

    /// Replaces the keystore of the node on `host` with a new key and certificate. Returns the certificate.
    pub fn issue(&self, host: &Host) -> Result<String, String> {
        let new = self.dir.join(format!("node-{}.new", host.id));
        let mut request = self.openssl_request(&new, &format!("/CN=node-{}", host.id));
        request.args(["-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE"]);
        let certificate = run(request.args(["-addext", &format!("subjectAltName=IP:{}", host.address)]))?;
        std::fs::read_to_string(&new)
            .and_then(|key| std::fs::write(&new, key + &certificate))
            .and_then(|()| std::fs::rename(&new, self.keystore(host)))
            .map_err(|why| path_error(&new, why))?;
        Ok(certificate)
    }

    /// The certificate in the keystore of the node on `host`.
    pub fn certificate(&self, host: &Host) -> Result<String, String> {
        run(Command::new("openssl").args(["x509", "-in"]).arg(self.keystore(host)))
    }

    fn keystore(&self, host: &Host) -> PathBuf {
        self.dir.join(format!("node-{}.pem", host.id))
    }

    /// A command that writes a new key to `key` and makes a certificate for it.
    fn openssl_request(&self, key: impl AsRef<Path>, subject: &str) -> Command {
        let mut command = Command::new("openssl");
        // Without a configuration file, the certificate has only the extensions that the caller adds.
        command.args("req -x509 -config /dev/null -days 30 -nodes -newkey ec".split(' '));
        command.args(["-pkeyopt", "ec_paramgen_curve:P-256", "-subj", subject, "-keyout"]).arg(key.as_ref());
        command.current_dir(&self.dir);
        command
    }
}

/// The passwords protect nothing: only the hosts of the run can reach its network.
fn password(user: &str) -> String {
    format!("{user}-secret")
}

fn jaas(user: &str) -> String {
    let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
    format!("{module} required username=\"{user}\" password=\"{}\";", password(user))
}
