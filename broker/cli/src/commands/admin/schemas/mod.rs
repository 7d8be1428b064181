//! `tidemark schemas`: manages the subjects of a schema registry through its HTTP API.

mod file;

use super::report::{Output, Report, json_document};
use crate::arguments::Arguments;
use crate::commands::bootstrap::{self, Bootstrap};
use crate::exit::Exit;
use crate::output::{eprintln_escaped, escape_document};
use crate::registry::{Reference, Registry, Stored, segment, version_path};
use clap::builder::NonEmptyStringValueParser;
use clap::{Args, Subcommand, value_parser};
use schema::Format;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::io::IsTerminal;
use std::path::PathBuf;

const LEVELS: [&str; 7] =
    ["NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"];
const MODES: [&str; 4] = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"];
/// The error codes for a permanent deletion of a subject or a version that is not soft-deleted.
const NOT_SOFT_DELETED: [u32; 2] = [40405, 40407];

/// Options of `tidemark schemas`.
#[derive(Debug, Args)]
pub struct Schemas {
    /// The subcommand to run. Defaults to `list`.
    #[command(subcommand)]
    pub command: Option<Command>,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    #[command(flatten)]
    pub output: Output,

    /// The schema registry. Defaults to schema.registry.url in --command-config, or else to the brokers.
    #[arg(long, value_name = "URL", global = true)]
    pub schema_registry: Option<String>,
}

/// The subcommands of `tidemark schemas`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// List the subjects, or the versions of one subject.
    List {
        /// The subject whose versions to list.
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        subject: Option<String>,
        /// Include what is soft-deleted.
        #[arg(long)]
        deleted: bool,
    },
    /// Print a schema. Its id, version and references go to standard error.
    Show {
        /// The subject, such as orders-value for the values of the topic orders.
        #[arg(value_parser = NonEmptyStringValueParser::new(), required_unless_present = "id")]
        subject: Option<String>,
        /// A number, or `latest`.
        #[arg(long, value_name = "N", default_value = "latest", value_parser = parse_version)]
        version: String,
        /// Print the schema with this id.
        #[arg(long, value_name = "ID", conflicts_with_all = ["subject", "version"])]
        id: Option<i32>,
    },
    /// Register a schema as the next version of a subject, unless the subject already has it.
    Register {
        #[command(flatten)]
        candidate: Candidate,
        /// The id to give the schema. The mode must be IMPORT.
        #[arg(long, value_name = "ID", requires = "version")]
        id: Option<i32>,
        /// The version to give the schema. The mode must be IMPORT.
        #[arg(long, value_name = "N", requires = "id")]
        version: Option<i32>,
    },
    /// Check a schema against a subject's compatibility level. Exits with 1 if it is incompatible.
    Check {
        #[command(flatten)]
        candidate: Candidate,
        /// Compare with this version only, instead of those that `register` would compare with.
        #[arg(long, value_name = "N", value_parser = parse_version)]
        version: Option<String>,
    },
    /// List the references of a version, and the versions that reference it.
    References {
        /// The subject.
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        subject: String,
        /// A number, or `latest`.
        #[arg(long, value_name = "N", default_value = "latest", value_parser = parse_version)]
        version: String,
    },
    /// Print or change the compatibility level.
    Config {
        #[command(flatten)]
        scope: Scope,
        /// The new level: NONE, or BACKWARD, FORWARD or FULL, each also with _TRANSITIVE.
        #[arg(long, value_name = "LEVEL", value_parser = |text: &str| one_of(text, &LEVELS), conflicts_with = "reset")]
        compatibility: Option<String>,
    },
    /// Print or change the mode.
    Mode {
        #[command(flatten)]
        scope: Scope,
        /// The new mode: READWRITE, READONLY, READONLY_OVERRIDE or IMPORT.
        #[arg(long, value_name = "MODE", value_parser = |text: &str| one_of(text, &MODES), conflicts_with = "reset")]
        mode: Option<String>,
        /// Change to IMPORT even if there are schemas.
        #[arg(long, requires = "mode")]
        force: bool,
    },
    /// Soft-delete a subject or a version. Records with its schemas stay readable.
    Delete {
        /// The subject.
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        subject: String,
        /// Delete only this version.
        #[arg(long, value_name = "N", value_parser = value_parser!(i32).range(1..))]
        version: Option<i32>,
        /// Also remove the schemas. Records that use them can no longer be decoded.
        #[arg(long)]
        permanent: bool,
    },
}

/// A schema to register or check.
#[derive(Debug, Args)]
pub struct Candidate {
    /// The subject, such as orders-value for the values of the topic orders.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub subject: String,

    /// The file with the schema, or - for standard input.
    pub file: PathBuf,

    /// avro, json or protobuf. By default the extension .avsc or .proto decides, or else the content.
    #[arg(long = "type", value_name = "TYPE")]
    pub format: Option<Format>,

    /// A schema that this one imports: its Avro name, $ref or import path, and where it is registered. The
    /// version defaults to the latest. May be repeated.
    #[arg(long, value_name = "NAME=SUBJECT[:VERSION]", value_parser = parse_reference)]
    pub reference: Vec<Reference>,

    /// Normalize the schema, so that differences in spelling and order do not make a new version.
    #[arg(long)]
    pub normalize: bool,
}

/// What a compatibility level or a mode applies to.
#[derive(Debug, Args)]
pub struct Scope {
    /// The subject. Without one, the default of all subjects.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub subject: Option<String>,

    /// Remove the subject's own value, so that the default applies.
    #[arg(long, requires = "subject")]
    pub reset: bool,
}

#[derive(Deserialize)]
struct Registered {
    id: i32,
    version: Option<i32>,
}

#[derive(Deserialize)]
struct Verdict {
    is_compatible: bool,
    #[serde(default)]
    messages: Vec<String>,
}

#[derive(Deserialize, Serialize)]
struct SubjectVersion {
    subject: String,
    version: i32,
}

/// Runs the subcommand.
pub fn run(arguments: &Arguments, options: &Schemas) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    options.bootstrap.run(arguments, "tidemark-schemas", |rt, target| async move {
        let registry = &mut Registry::new(&rt, &target, options.schema_registry.as_deref()).await?;
        let report =
            match options.command.as_ref().unwrap_or(&Command::List { subject: None, deleted: false }) {
                Command::List { subject, deleted } => list(registry, subject.as_deref(), *deleted).await,
                Command::Show { subject, version, id } => {
                    let subject = subject.as_deref().unwrap_or_default();
                    return show(registry, subject, version, *id, options.output).await;
                }
                Command::Register { candidate, id, version } => {
                    register(registry, candidate, id.zip(*version)).await
                }
                Command::Check { candidate, version } => {
                    return check(registry, candidate, version.as_deref(), options.output).await;
                }
                Command::References { subject, version } => references(registry, subject, version).await,
                Command::Config { scope, compatibility } => {
                    let change = compatibility.as_ref().map(|level| (json!({"compatibility": level}), ""));
                    setting(registry, "/config", "compatibilityLevel", scope, change).await
                }
                Command::Mode { scope, mode, force } => {
                    let change = mode
                        .as_ref()
                        .map(|mode| (json!({"mode": mode}), if *force { "?force=true" } else { "" }));
                    setting(registry, "/mode", "mode", scope, change).await
                }
                Command::Delete { subject, version, permanent } => {
                    delete(registry, subject, *version, *permanent).await
                }
            };
        options.output.print(report?)
    })
}

async fn list(registry: &mut Registry, subject: Option<&str>, deleted: bool) -> Result<Report, Exit> {
    let Some(subject) = subject else {
        let subjects: Vec<String> = registry.get(&format!("/subjects?deleted={deleted}")).await?;
        return Ok(Report::lines(&subjects, json!(subjects)));
    };
    let versions: Vec<i32> =
        registry.get(&format!("/subjects/{}/versions?deleted={deleted}", segment(subject))).await?;
    Ok(Report::lines(versions.iter().map(i32::to_string), json!(versions)))
}

async fn show(
    registry: &mut Registry,
    subject: &str,
    version: &str,
    id: Option<i32>,
    output: Output,
) -> Result<(), Exit> {
    let stored: Stored = registry
        .get(&id.map_or_else(|| version_path(subject, version), |id| format!("/schemas/ids/{id}")))
        .await?;
    if output.is_json() {
        return bootstrap::print(&json_document(&json!({
            "id": id.unwrap_or(stored.id), "subject": id.is_none().then_some(subject),
            "version": id.is_none().then_some(stored.version), "type": stored.schema_type,
            "references": stored.references, "schema": stored.schema,
        })));
    }
    match id {
        Some(id) => eprintln_escaped!("schema {id}, {}", stored.schema_type),
        None => eprintln_escaped!(
            "schema {}, {}, version {} of {subject}",
            stored.id,
            stored.schema_type,
            stored.version
        ),
    }
    stored.references.iter().for_each(|reference| eprintln_escaped!("{}", describe(reference)));
    let text = format!("{}\n", stored.schema.trim_end());
    bootstrap::print(&if std::io::stdout().is_terminal() { escape_document(&text) } else { text })
}

async fn register(
    registry: &mut Registry,
    candidate: &Candidate,
    import: Option<(i32, i32)>,
) -> Result<Report, Exit> {
    let (body, subject) = (candidate.body(registry).await?, &candidate.subject);
    let mut request = body.clone();
    if let Some((id, version)) = import {
        (request["id"], request["version"]) = (id.into(), version.into());
    }
    let (path, query) = (format!("/subjects/{}", segment(subject)), candidate.query());
    let Registered { id, mut version } =
        registry.send("POST", &format!("{path}/versions?{query}"), Some(&request)).await?;
    // Older registries return only the id. The schema is registered even if this lookup fails.
    if version.is_none() {
        let found = registry.send::<Registered>("POST", &format!("{path}?{query}"), Some(&body)).await;
        version = found.ok().and_then(|found| found.version);
    }
    let json = json!({"id": id, "subject": subject, "version": version});
    let version = version.map_or("a version".to_owned(), |version| format!("version {version}"));
    Ok(Report::lines([format!("schema {id} is {version} of {subject}")], json))
}

async fn check(
    registry: &mut Registry,
    candidate: &Candidate,
    version: Option<&str>,
    output: Output,
) -> Result<(), Exit> {
    let (body, subject) = (candidate.body(registry).await?, &candidate.subject);
    let version = version.map_or(String::new(), |version| format!("/{version}"));
    let path = format!(
        "/compatibility/subjects/{}/versions{version}?verbose=true&{}",
        segment(subject),
        candidate.query()
    );
    let Verdict { is_compatible, messages } = registry.send("POST", &path, Some(&body)).await?;
    let mut json =
        json!({"subject": subject, "compatible": is_compatible, "messages": messages, "has_versions": true});
    if is_compatible {
        // A misspelt subject must not look like a passed check.
        let versions = registry.get::<Vec<i32>>(&format!("/subjects/{}/versions", segment(subject))).await;
        let remark =
            if versions.is_err_and(|error| error.is(&[40401])) { ", which has no versions" } else { "" };
        json["has_versions"] = remark.is_empty().into();
        return output.print(Report::lines([format!("compatible with {subject}{remark}")], json));
    }
    let reasons = schema::readable_faults(&messages).into_iter().map(|message| format!("  {message}"));
    output.print(Report::lines([format!("incompatible with {subject}")].into_iter().chain(reasons), json))?;
    Err(Exit::Incompatible)
}

async fn references(registry: &mut Registry, subject: &str, version: &str) -> Result<Report, Exit> {
    let stored: Stored = registry.get(&version_path(subject, version)).await?;
    let mut referrers: Vec<SubjectVersion> = Vec::new();
    for id in registry.get::<Vec<i32>>(&(version_path(subject, stored.version) + "/referencedby")).await? {
        referrers.extend(registry.get::<Vec<SubjectVersion>>(&format!("/schemas/ids/{id}/versions")).await?);
    }
    let lines = referrers
        .iter()
        .map(|SubjectVersion { subject, version }| format!("referenced by {subject}:{version}"));
    let json = json!({"references": stored.references, "referenced_by": referrers});
    Ok(Report::lines(stored.references.iter().map(describe).chain(lines), json))
}

/// Applies `change`, a body and a query, and prints the value that is then in effect.
async fn setting(
    registry: &mut Registry,
    resource: &str,
    field: &str,
    Scope { subject, reset }: &Scope,
    change: Option<(Value, &str)>,
) -> Result<Report, Exit> {
    let path =
        subject.as_ref().map_or(resource.to_owned(), |subject| format!("{resource}/{}", segment(subject)));
    if let Some((body, query)) = change {
        registry.send::<Value>("PUT", &format!("{path}{query}"), Some(&body)).await?;
    } else if *reset {
        registry.delete::<Value>(&path).await?;
    }
    let current: Value = registry.get(&format!("{path}?defaultToGlobal=true")).await?;
    let value = current[field]
        .as_str()
        .ok_or_else(|| Exit::Client(format!("the registry's response has no {field}")))?;
    let key = if field == "mode" { "mode" } else { "compatibility" };
    Ok(Report::lines([value], json!({"subject": subject, key: value})))
}

async fn delete(
    registry: &mut Registry,
    subject: &str,
    version: Option<i32>,
    permanent: bool,
) -> Result<Report, Exit> {
    let (path, what) = match version {
        Some(version) => (version_path(subject, version), format!("version {version} of {subject}")),
        None => (format!("/subjects/{}", segment(subject)), format!("subject {subject}")),
    };
    let request = format!("{path}?permanent={permanent}");
    match registry.delete::<Value>(&request).await {
        Err(error) if permanent && error.is(&NOT_SOFT_DELETED) => {
            registry.delete::<Value>(&path).await?;
            registry.delete::<Value>(&request).await?
        }
        result => result?,
    };
    let line = format!("{} {what}", if permanent { "permanently deleted" } else { "soft-deleted" });
    Ok(Report::lines([line], json!({"subject": subject, "version": version, "permanent": permanent})))
}

impl Candidate {
    /// The request body, with a version number in each reference.
    async fn body(&self, registry: &mut Registry) -> Result<Value, Exit> {
        let read = file::read(&self.file, self.format);
        let (format, text) = read.map_err(|why| Exit::Usage(format!("{}: {why}", self.file.display())))?;
        let mut references = self.reference.clone();
        for reference in references.iter_mut().filter(|reference| reference.version == -1) {
            reference.version =
                registry.get::<Stored>(&version_path(&reference.subject, "latest")).await?.version;
        }
        Ok(json!({"schemaType": format, "schema": text, "references": references}))
    }

    /// Without the option, the subject's own `normalize` setting applies.
    fn query(&self) -> &'static str {
        if self.normalize { "normalize=true" } else { "" }
    }
}

fn describe(Reference { name, subject, version }: &Reference) -> String {
    format!("references {name}={subject}:{version}")
}

fn one_of(text: &str, names: &[&str]) -> Result<String, String> {
    let name = text.to_ascii_uppercase().replace('-', "_");
    if names.contains(&name.as_str()) {
        Ok(name)
    } else {
        Err(format!("expected one of {}", names.join(", ")))
    }
}

fn parse_version(text: &str) -> Result<String, String> {
    match text.parse::<i32>() {
        Ok(version) if version > 0 => Ok(version.to_string()),
        _ if text == "latest" => Ok(text.to_owned()),
        _ => Err("expected a positive number or `latest`".to_owned()),
    }
}

/// A name may contain `=`, as in a URL, and a subject may contain `:`, as in a context.
fn parse_reference(text: &str) -> Result<Reference, String> {
    let parts = text.rsplit_once('=').filter(|(name, target)| !name.is_empty() && !target.is_empty());
    let (name, target) = parts.ok_or("expected NAME=SUBJECT or NAME=SUBJECT:VERSION")?;
    let (subject, version) = match target.rsplit_once(':') {
        Some((subject, version)) if parse_version(version).is_ok() => {
            (subject, version.parse().unwrap_or(-1))
        }
        _ => (target, -1),
    };
    Ok(Reference { name: name.to_owned(), subject: subject.to_owned(), version })
}
