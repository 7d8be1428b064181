//! Lists, creates and deletes SCRAM users, and changes their passwords.

use crate::prelude::*;
use client::admin::{Admin, ScramUser};
use model::security::{KafkaPrincipal, ScramMechanism, Secret};

const LIST: &str = "/console/users";
const CREATE: &str = "/console/users/create";
const PASSWORD: &str = "/console/users/password";
const DELETE: &str = "/console/users/delete";
/// The iteration count of a new credential: the default of Kafka's tools.
const ITERATIONS: u32 = 4096;

pub(super) fn routes() -> Router {
    Router::new()
        .route(LIST, get(list))
        .route(CREATE, get(ask_create).post(create))
        .route(PASSWORD, get(ask_password).post(change_password))
        .route(DELETE, get(ask_delete).post(delete))
}

#[derive(Template)]
#[template(path = "security/users.html")]
struct List {
    users: Vec<ScramUser>,
    pager: Pager,
}

#[derive(Template)]
#[template(path = "security/user_form.html")]
struct UserForm<'a> {
    /// The name and the mechanism that the user has entered, or `None` for an existing user.
    new: Option<(&'a str, &'a str)>,
}

#[derive(Deserialize)]
struct Named {
    name: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Credential {
    name: String,
    password: String,
    repeated: String,
    /// A mechanism's name, or empty for all.
    mechanism: String,
}

async fn list(cx: Context, paging: Paging) -> Result<Page> {
    let mut users = cx.admin().await?.scram_users().await?;
    users.retain(|user| paging.matches(&user.name));
    let (users, pager) = paging.cut(users);
    Ok(Page::new("Users", &List { users, pager })
        .subtitle("The users that log in with SCRAM.")
        .action("Create user", CREATE))
}

async fn ask_create() -> Page {
    create_page(&Credential::default())
}

fn create_page(form: &Credential) -> Page {
    Page::new("Create user", &UserForm { new: Some((&form.name, &form.mechanism)) }).crumb("Users", LIST)
}

async fn create(cx: Context, Form(form): Form<Credential>) -> Response {
    match store_new(&cx, &form).await {
        Ok(()) => Redirect::to(LIST).flash(format!("Created user {}.", form.name)).into_response(),
        Err(error) => create_page(&form).rejected(error).into_response(),
    }
}

async fn store_new(cx: &Context, form: &Credential) -> Result<()> {
    if form.name.is_empty() || form.name.trim() != form.name {
        return Err(PageError::bad_request("Enter a name that does not start or end with white space."));
    }
    let password = form.password()?;
    let mechanisms = match ScramMechanism::from_name(&form.mechanism) {
        Some(mechanism) => vec![mechanism],
        None if form.mechanism.is_empty() => ScramMechanism::ALL.to_vec(),
        None => return Err(PageError::bad_request("Choose SCRAM-SHA-256, SCRAM-SHA-512 or both.")),
    };
    let mut admin = cx.admin().await?;
    if admin.scram_users().await?.iter().any(|user| user.name == form.name) {
        return Err(PageError::bad_request(format!("User {} already exists.", form.name)));
    }
    for mechanism in mechanisms {
        admin.set_scram_password(&form.name, mechanism, &password, ITERATIONS).await?;
    }
    Ok(())
}

async fn ask_password(cx: Context, Query(Named { name }): Query<Named>) -> Result<Page> {
    find(&cx, &name).await?;
    Ok(password_page(&name))
}

fn password_page(name: &str) -> Page {
    Page::new(format!("Change the password of {name}"), &UserForm { new: None }).crumb("Users", LIST)
}

async fn change_password(
    cx: Context,
    Query(Named { name }): Query<Named>,
    Form(form): Form<Credential>,
) -> Response {
    match store_password(&cx, &name, &form).await {
        Ok(()) => Redirect::to(LIST).flash(format!("Changed the password of {name}.")).into_response(),
        Err(error) => password_page(&name).rejected(error).into_response(),
    }
}

/// Replaces every credential of a user, so that no mechanism still accepts the old password.
async fn store_password(cx: &Context, name: &str, form: &Credential) -> Result<()> {
    let password = form.password()?;
    let user = find(cx, name).await?;
    let mut admin = uninterrupted_admin(cx).await?;
    for (mechanism, iterations) in user.credentials {
        admin.set_scram_password(name, mechanism, &password, iterations.unsigned_abs()).await?;
    }
    Ok(())
}

async fn ask_delete(cx: Context, Query(Named { name }): Query<Named>) -> Result<Page> {
    find(&cx, &name).await?;
    let is_own = cx.session.identity().principal == KafkaPrincipal::user(&name);
    let page = Confirm::new(format!("Delete user {name}?"), "Delete user", LIST)
        .text(
            "The user can no longer log in with SCRAM, and loses its connections and delegation tokens. Its \
             ACLs and quotas stay.",
        )
        .page()
        .crumb("Users", LIST);
    Ok(if is_own { page.warning("You are logged in as this user.") } else { page })
}

async fn delete(cx: Context, Query(Named { name }): Query<Named>) -> Result<Redirect> {
    let user = find(&cx, &name).await?;
    let mut admin = uninterrupted_admin(&cx).await?;
    for (mechanism, _) in user.credentials {
        admin.delete_scram_credential(&name, mechanism).await?;
    }
    Ok(Redirect::to(LIST).flash(format!("Deleted user {name}.")))
}

/// Each mechanism takes its own request. If the user changes itself, one of them ends its login, and the
/// others must still be sent.
async fn uninterrupted_admin(cx: &Context) -> Result<Admin> {
    let session = cx.session.outlasting_login();
    Ok(Admin::connect(session.runtime(), session.cluster_config(CLIENT_ID)).await?)
}

async fn find(cx: &Context, name: &str) -> Result<ScramUser> {
    let users = cx.admin().await?.scram_users().await?;
    let user = users.into_iter().find(|user| user.name == name);
    user.ok_or_else(|| PageError::not_found(format!("User {name} does not exist.")))
}

impl Credential {
    fn password(&self) -> Result<Secret> {
        match self.password.as_str() {
            "" => Err(PageError::bad_request("Enter a password.")),
            password if password != self.repeated => Err(PageError::bad_request("The two passwords differ.")),
            password => Ok(Secret::new(password.to_owned())),
        }
    }
}
