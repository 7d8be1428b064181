//! The files and settings of `tidemark local --secure`.
//!
//! | listener | protocol | who logs in |
//! |---|---|---|
//! | clients and replication | SASL_SSL with SCRAM | users, and the brokers as `node` |
//! | controllers | SSL with client certificates | the nodes |
//!
//! The controllers use certificates because SCRAM credentials are in the metadata log, which a node with a
//! replaced disk does not have yet. The key of the certificate authority is not stored, so an added broker
//! uses the certificate of node 1.

use crate::commands::admin::users::{generate_password, read_password};
use crate::private_file;
use crate::settings::java_escape;
use model::config::JAAS_FILE;
use model::security::{ScramMechanism, Secret};
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use sasl::LoginModule;
use sasl::scram::{self, ScramUser};
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use tls::Authority;

/// The name and the protocol of the client listener.
pub const LISTENER: &str = "SASL_SSL";

const ADMIN: &str = "admin";
/// The user as which brokers log in to each other.
const NODE: &str = "node";
const MECHANISM: ScramMechanism = ScramMechanism::Sha512;
/// The validity of the certificates.
const CERTIFICATE_DAYS: u32 = 3650;

const AUTHORITY_FILE: &str = "ca.pem";
const PASSWORD_FILE: &str = "admin.password";
const NODE_JAAS_FILE: &str = "node-jaas.conf";

/// The `security` directory of a local cluster.
pub struct SecurityFiles {
    /// An absolute path, so that the client files work in every directory.
    dir: PathBuf,
    nodes: u16,
}

impl SecurityFiles {
    /// The files of a cluster of `nodes` in `data`, or `None` without `--secure`. Fails if the cluster was
    /// created with the other choice.
    pub fn of(
        data: &Path,
        nodes: u16,
        secure: bool,
        is_formatted: bool,
    ) -> Result<Option<SecurityFiles>, String> {
        let dir = std::path::absolute(data.join("security")).map_err(|error| error.to_string())?;
        match (secure, dir.exists()) {
            (false, false) => Ok(None),
            (false, true) => Err("it holds a secured cluster: pass --secure".to_owned()),
            (true, false) if is_formatted => Err(
                "it holds a cluster that was created without --secure: choose another directory with --data"
                    .to_owned(),
            ),
            (true, _) => Ok(Some(SecurityFiles { dir, nodes })),
        }
    }

    /// The settings of a node. They name files and hold no secret.
    pub fn settings(&self, id: u16) -> Vec<(&'static str, String)> {
        let certificates = (1..=self.nodes).map(|id| format!(";User:CN=node-{id}"));
        vec![
            ("listener.security.protocol.map", format!("{LISTENER}:SASL_SSL,CONTROLLER:SSL")),
            ("listener.name.controller.ssl.client.auth", "required".to_owned()),
            ("ssl.keystore.type", "PEM".to_owned()),
            ("ssl.keystore.location", self.path(&keystore_file(if id <= self.nodes { id } else { 1 }))),
            ("ssl.truststore.type", "PEM".to_owned()),
            ("ssl.truststore.location", self.path(AUTHORITY_FILE)),
            ("sasl.enabled.mechanisms", ScramMechanism::ALL.map(ScramMechanism::name).join(",")),
            ("sasl.mechanism.inter.broker.protocol", MECHANISM.name().to_owned()),
            (JAAS_FILE, self.path(NODE_JAAS_FILE)),
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer".to_owned()),
            ("super.users", format!("User:{ADMIN};User:{NODE}{}", certificates.collect::<String>())),
        ]
    }

    /// Writes the certificates and passwords of a new cluster. Returns the users to format it with.
    pub fn create(&self, rt: &TokioRuntime) -> io::Result<Vec<ScramUser>> {
        private_file::create_dir(&self.dir)?;
        let authority = Authority::generate("tidemark local", rt.wall_ms(), CERTIFICATE_DAYS)
            .map_err(io::Error::other)?;
        self.write(AUTHORITY_FILE, authority.certificate_pem())?;
        for id in 1..=self.nodes {
            let issued = authority
                .issue(&format!("node-{id}"), &["localhost", "127.0.0.1"])
                .map_err(io::Error::other)?;
            self.write(&keystore_file(id), issued.keystore_pem().expose())?;
        }
        let (admin, node) = (generate_password(rt), generate_password(rt));
        self.write(PASSWORD_FILE, &format!("{}\n", admin.expose()))?;
        self.write(NODE_JAAS_FILE, &format!("KafkaServer {{\n  {}\n}};\n", jaas_entry(NODE, &node)))?;
        File::open(&self.dir)?.sync_all()?;
        let users =
            [(ADMIN, &admin, ScramMechanism::Sha256), (ADMIN, &admin, MECHANISM), (NODE, &node, MECHANISM)];
        Ok(users.map(|(name, password, mechanism)| scram_user(rt, name, password, mechanism)).into())
    }

    /// Writes the admin's client files for these brokers. Returns the lines that say how to use them.
    pub fn write_client_files(&self, brokers: &str) -> io::Result<Vec<String>> {
        let unreadable = |why| io::Error::other(format!("{}: {why}", self.path(PASSWORD_FILE)));
        let password = read_password(&self.dir.join(PASSWORD_FILE)).map_err(unreadable)?;
        let (authority, mechanism) = (self.path(AUTHORITY_FILE), MECHANISM.name());
        let common = format!(
            "# `tidemark local --secure` writes this file at every start, with the password in {PASSWORD_FILE}.\n\
             bootstrap.servers={brokers}\nsecurity.protocol=SASL_SSL\nsasl.mechanism={mechanism}\n"
        );
        let (jaas, truststore) = (java_escape(&jaas_entry(ADMIN, &password)), java_escape(&authority));
        let java = format!(
            "sasl.jaas.config={jaas}\nssl.truststore.type=PEM\nssl.truststore.location={truststore}\n"
        );
        let kcat = format!(
            "sasl.username={ADMIN}\nsasl.password={}\nssl.ca.location={authority}\n",
            password.expose()
        );
        self.write("admin.properties", &format!("{common}{java}"))?;
        self.write("admin.kcat.conf", &format!("{common}{kcat}"))?;
        let (java, kcat) =
            (shell_quote(self.path("admin.properties")), shell_quote(self.path("admin.kcat.conf")));
        let first = brokers.split(',').next().unwrap_or(brokers);
        Ok(vec![
            format!("clients need TLS, a user and ACLs; these commands log in as the super user {ADMIN}:"),
            format!("  tidemark users create alice --command-config {java}"),
            format!("  tidemark acls add alice --producer --consumer --topic orders --command-config {java}"),
            format!("  kafka-topics.sh --list --bootstrap-server {first} --command-config {java}"),
            format!("  kcat -L -F {kcat}"),
        ])
    }

    fn path(&self, name: &str) -> String {
        self.dir.join(name).display().to_string()
    }

    /// Replaces a file with one that only its owner can read.
    fn write(&self, name: &str, text: &str) -> io::Result<()> {
        private_file::write(&self.dir.join(name), text)
    }
}

fn keystore_file(id: u16) -> String {
    format!("node-{id}.pem")
}

fn scram_user(rt: &TokioRuntime, name: &str, password: &Secret, mechanism: ScramMechanism) -> ScramUser {
    let salt = scram::new_salt(&std::array::from_fn(|_| rt.draw() as u8));
    let credential =
        scram::credential_from_password(mechanism, password.expose(), &salt, scram::ITERATIONS_DEFAULT);
    ScramUser { name: name.to_owned(), mechanism, credential }
}

fn jaas_entry(user: &str, password: &Secret) -> String {
    let password = password.expose().replace('\\', "\\\\").replace('"', "\\\"");
    format!("{} required username=\"{user}\" password=\"{password}\";", LoginModule::Scram.class_name())
}

fn shell_quote(path: String) -> String {
    match path.chars().all(|c| c.is_ascii_alphanumeric() || "/._-".contains(c)) {
        true => path,
        false => format!("'{}'", path.replace('\'', "'\\''")),
    }
}

#[cfg(test)]
#[path = "security_test.rs"]
mod tests;
