//! `tidemark users`: manages the users that log in with SCRAM. A password is never an argument, because other
//! users of the machine can read those.

use super::report::{Output, Report, Table};
use crate::arguments::Arguments;
use crate::commands::bootstrap::{self, Bootstrap, Target};
use crate::exit::Exit;
use crate::settings;
use clap::builder::NonEmptyStringValueParser;
use clap::{Args, Subcommand};
use client::admin::{Admin, AdminError, ScramUser};
use model::security::{ScramMechanism, Secret};
use model::text::escape;
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use serde_json::{Value, json};
use std::io::IsTerminal;
use std::path::{Path, PathBuf};

/// Options of `tidemark users`.
#[derive(Debug, Args)]
pub struct Users {
    /// The subcommand to run. Defaults to `list`.
    #[command(subcommand)]
    pub command: Option<Command>,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    #[command(flatten)]
    pub output: Output,
}

/// The subcommands of `tidemark users`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// List the users and their mechanisms.
    List,
    /// Create a user. Without --password-file or --password-stdin, generate a password and print it.
    Create(Credential),
    /// Replace a user's password. Without --password-file or --password-stdin, generate one and print it.
    Update(Credential),
    /// Delete a user's credentials and delegation tokens, which closes its connections. Its ACLs stay.
    Delete {
        /// The user to delete.
        user: String,
        /// Succeed if the user does not exist.
        #[arg(long)]
        if_exists: bool,
    },
}

/// Options of `tidemark users create` and `update`.
#[derive(Debug, Args)]
pub struct Credential {
    /// The user's name.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub user: String,

    /// Read the password from this file, which has one line.
    #[arg(long, value_name = "FILE", conflicts_with = "password_stdin")]
    pub password_file: Option<PathBuf>,

    /// Read the password from standard input.
    #[arg(long)]
    pub password_stdin: bool,

    /// Allow only this mechanism: SCRAM-SHA-256 or SCRAM-SHA-512. By default a new user gets both, and an
    /// existing one keeps its mechanisms.
    #[arg(long, value_name = "NAME", value_parser = parse_mechanism)]
    pub mechanism: Option<ScramMechanism>,

    /// Iteration count of the password hash.
    #[arg(long, value_name = "N", default_value_t = 4096, value_parser = clap::value_parser!(u32).range(4096..=16384))]
    pub iterations: u32,
}

/// Runs the subcommand.
pub fn run(arguments: &Arguments, options: &Users) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    let password = match &options.command {
        Some(Command::Create(credential) | Command::Update(credential)) => {
            supplied_password(credential.password_file.as_deref(), credential.password_stdin)
                .map_err(Exit::Usage)?
        }
        _ => None,
    };
    options.bootstrap.run(arguments, "tidemark-users", |rt, target| users(rt, target, options, password))
}

async fn users(
    rt: TokioRuntime,
    target: Target,
    options: &Users,
    password: Option<Secret>,
) -> Result<(), Exit> {
    let mut admin = target.connect(&rt).await?;
    let users = admin.scram_users().await.map_err(|error| bootstrap::admin_error(&error))?;
    let mechanisms = |name: &str| -> Option<Vec<ScramMechanism>> {
        let user = users.iter().find(|user| user.name == name)?;
        Some(user.credentials.iter().map(|(mechanism, _)| *mechanism).collect())
    };
    let unknown =
        |name: &str| Exit::Client(format!("user {name:?} does not exist: list users with `tidemark users`"));
    let (verb, credential, old) = match &options.command {
        None | Some(Command::List) => {
            let text = if options.output.wants_table() {
                table(&users)
            } else {
                users.iter().map(describe).collect()
            };
            return options.output.print(Report::new(text, users.iter().map(to_json).collect()));
        }
        Some(Command::Delete { user, if_exists }) => {
            let Some(old) = mechanisms(user) else {
                let report = Report::new(String::new(), json!({"user": user, "deleted": false}));
                return if *if_exists { options.output.print(report) } else { Err(unknown(user)) };
            };
            let deleting = delete(&mut admin, user, &old);
            let deleted = bootstrap::with_progress(&rt, bootstrap::waiting_for_controller, deleting).await;
            deleted.map_err(|error| bootstrap::admin_error(&error))?;
            let json = json!({"user": user, "deleted": true});
            return options.output.print(Report::lines([format!("deleted user {user}")], json));
        }
        Some(Command::Create(Credential { user, .. })) if mechanisms(user).is_some() => {
            let why =
                format!("user {user:?} already exists: replace its password with `tidemark users update`");
            return Err(Exit::Client(why));
        }
        Some(Command::Create(new)) => ("created", new, Vec::new()),
        Some(Command::Update(new)) => {
            ("updated", new, mechanisms(&new.user).ok_or_else(|| unknown(&new.user))?)
        }
    };
    let user = &credential.user;
    let mut report = Report::lines([format!("{verb} user {user}")], json!({"user": user, verb: true}));
    let password = password.unwrap_or_else(|| {
        let password = generate_password(&rt);
        report.text += &format!("password: {}\n", password.expose());
        report.json["password"] = json!(password.expose());
        password
    });
    let storing = store(&mut admin, credential, &password, old);
    let stored = bootstrap::with_progress(&rt, bootstrap::waiting_for_controller, storing).await;
    stored.map_err(|error| bootstrap::admin_error(&error))?;
    options.output.print(report)
}

/// Stores the password, and deletes those of the `old` credentials that would still accept the old one.
async fn store(
    admin: &mut Admin,
    Credential { user, mechanism, iterations, .. }: &Credential,
    password: &Secret,
    mut old: Vec<ScramMechanism>,
) -> Result<(), AdminError> {
    let new = match mechanism {
        Some(mechanism) => vec![*mechanism],
        None if old.is_empty() => ScramMechanism::ALL.to_vec(),
        None => old.clone(),
    };
    for mechanism in &new {
        admin.set_scram_password(user, *mechanism, password, *iterations).await?;
    }
    old.retain(|mechanism| !new.contains(mechanism));
    delete(admin, user, &old).await
}

async fn delete(admin: &mut Admin, user: &str, mechanisms: &[ScramMechanism]) -> Result<(), AdminError> {
    for mechanism in mechanisms {
        admin.delete_scram_credential(user, *mechanism).await?;
    }
    Ok(())
}

fn table(users: &[ScramUser]) -> String {
    let mut table = Table::new(["USER", "MECHANISM", "ITERATIONS"]);
    for ScramUser { name, credentials } in users {
        credentials
            .iter()
            .for_each(|(mechanism, iterations)| table.row([name, &mechanism.name(), iterations]));
    }
    table.render()
}

fn describe(ScramUser { name, credentials }: &ScramUser) -> String {
    let describe = |(mechanism, iterations): &(ScramMechanism, i32)| {
        format!("{} ({iterations} iterations)", mechanism.name())
    };
    format!("{}\t{}\n", escape(name), credentials.iter().map(describe).collect::<Vec<_>>().join(", "))
}

fn to_json(ScramUser { name, credentials }: &ScramUser) -> Value {
    let credential = |(mechanism, iterations): &(ScramMechanism, i32)| json!({"mechanism": mechanism.name(), "iterations": iterations});
    json!({"user": name, "credentials": credentials.iter().map(credential).collect::<Value>()})
}

/// A password of 128 random bits, which needs no quoting in a shell, a properties file or JAAS.
pub fn generate_password(rt: &TokioRuntime) -> Secret {
    Secret::new(format!("{:016x}{:016x}", rt.draw(), rt.draw()))
}

/// The password of `--password-file` or `--password-stdin`, if one of them is given.
pub fn supplied_password(file: Option<&Path>, from_stdin: bool) -> Result<Option<Secret>, String> {
    let (text, source) = match file {
        Some(path) => (settings::text(path), path.display().to_string()),
        None if !from_stdin => return Ok(None),
        None if std::io::stdin().is_terminal() => {
            return Err(
                "--password-stdin needs a pipe or a file, because a terminal would show the password"
                    .to_owned(),
            );
        }
        None => (settings::text_of(std::io::stdin()), "standard input".to_owned()),
    };
    let password = text.and_then(|text| password_line(&text));
    password.map(Some).map_err(|why| format!("cannot read the password in {source}: {why}"))
}

/// Reads a file that holds one password.
pub fn read_password(path: &Path) -> Result<Secret, String> {
    password_line(&settings::text(path)?)
}

fn password_line(text: &str) -> Result<Secret, String> {
    match text.trim_end_matches(['\r', '\n']) {
        "" => Err("it is empty".to_owned()),
        line if line.contains(['\r', '\n']) => Err("it has several lines".to_owned()),
        line if line.trim() != line => Err("it starts or ends with white space".to_owned()),
        line => Ok(Secret::new(line.to_owned())),
    }
}

fn parse_mechanism(text: &str) -> Result<ScramMechanism, String> {
    ScramMechanism::from_name(&text.to_ascii_uppercase())
        .ok_or("expected SCRAM-SHA-256 or SCRAM-SHA-512".to_owned())
}

#[cfg(test)]
#[path = "users_test.rs"]
mod tests;
