//! Lists, filters, adds and deletes ACLs.

use super::Fields;
use super::acl_form::{AclForm, Filter, label};
use crate::prelude::*;
use client::admin::{AclFilter, AdminError};
use model::security::{AclBinding, PatternType, Permission, ResourceType};
use protocol::ErrorCode;

const LIST: &str = "/console/acls";
const ADD: &str = "/console/acls/add";
const DELETE: &str = "/console/acls/delete";

pub(super) fn routes() -> Router {
    Router::new()
        .route(LIST, get(list))
        .route(ADD, get(ask_add).post(add))
        .route(DELETE, get(ask_delete).post(delete))
}

#[derive(Template)]
#[template(path = "security/acls.html")]
struct List {
    /// Each ACL with the URL that deletes it.
    rows: Vec<(AclBinding, String)>,
    filter: Filter,
    pager: Pager,
}

#[derive(Template)]
#[template(path = "security/no_authorizer.html")]
struct NoAuthorizer;

#[derive(Template)]
#[template(path = "security/acl_form.html")]
struct Add<'a> {
    form: &'a AclForm,
}

#[derive(Template)]
#[template(path = "security/acl.html")]
struct Details<'a> {
    acl: &'a AclBinding,
}

async fn list(cx: Context, paging: Paging, Query(query): Query<Fields>) -> Result<Page> {
    let filter = Filter::parse(&query).map_err(PageError::bad_request)?;
    let mut acls = match cx.admin().await?.acls(&AclFilter::default()).await {
        Err(AdminError::Refused { code: ErrorCode::SecurityDisabled, .. }) => {
            return Ok(Page::new("ACLs", &NoAuthorizer));
        }
        acls => acls?,
    };
    acls.retain(|acl| filter.matches(acl));
    acls.sort_by(|a, b| a.principal.cmp(&b.principal));
    let (acls, pager) = paging.cut(acls);
    let row = |acl: AclBinding| {
        let delete = url::with_query(DELETE, &AclForm::fields_of(&acl));
        (acl, delete)
    };
    let add = url::with_query(ADD, &[("principal", &filter.principal)]);
    Ok(Page::new("ACLs", &List { rows: acls.into_iter().map(row).collect(), filter, pager })
        .subtitle("A denial overrides every ACL that allows. ACLs do not apply to super users.")
        .action("Add ACLs", add))
}

async fn ask_add(Query(query): Query<Fields>) -> Result<Page> {
    Ok(add_page(&AclForm::parse(&query).map_err(PageError::bad_request)?))
}

/// The form, with a tab for each type of resource, because each type has other operations.
fn add_page(form: &AclForm) -> Page {
    let page = Page::new("Add ACLs", &Add { form }).crumb("ACLs", LIST);
    ResourceType::ALL.iter().fold(page, |page, resource_type| {
        let href =
            url::with_query(ADD, &[("resource", resource_type.name()), ("principal", &form.principal)]);
        page.tab(label(resource_type), href, *resource_type == form.resource_type)
    })
}

async fn add(cx: Context, Form(fields): Form<Fields>) -> Result<Response> {
    let form = AclForm::parse(&fields).map_err(PageError::bad_request)?;
    Ok(match create(&cx, form.clone()).await {
        Ok(redirect) => redirect.into_response(),
        Err(error) => add_page(&form).rejected(error).into_response(),
    })
}

async fn create(cx: &Context, form: AclForm) -> Result<Redirect> {
    let form = form.checked().map_err(PageError::bad_request)?;
    let acls = form.bindings();
    cx.admin().await?.create_acls(&acls).await?;
    Ok(Redirect::to(url::with_query(LIST, &[("principal", &form.principal)])).flash(format!(
        "Added {} for {}.",
        format::counted(acls.len(), "ACL"),
        form.principal
    )))
}

async fn ask_delete(Query(query): Query<Fields>) -> Result<Page> {
    let acl = linked_acl(&query)?;
    let consequence = match acl.permission {
        Permission::Allow => "The principal loses this right at once, unless another ACL allows it.",
        Permission::Deny => "The principal gains this right at once, if another ACL allows it.",
    };
    let confirm = Confirm::new("Delete this ACL?", "Delete ACL", LIST).text(consequence);
    Ok(confirm.details(&Details { acl: &acl }).page().crumb("ACLs", LIST))
}

async fn delete(cx: Context, Query(query): Query<Fields>) -> Result<Redirect> {
    let acl = linked_acl(&query)?;
    match cx.admin().await?.delete_acls(&[acl]).await?.first() {
        Some(acl) => Ok(Redirect::to(LIST).flash(format!("Deleted an ACL of {}.", acl.principal))),
        None => Err(PageError::not_found("This ACL does not exist.")),
    }
}

fn linked_acl(query: &Fields) -> Result<AclBinding> {
    let acls = AclForm::parse(query).map_err(PageError::bad_request)?.bindings();
    let [acl] = acls.try_into().map_err(|_| PageError::bad_request("The link must name one operation."))?;
    Ok(acl)
}
