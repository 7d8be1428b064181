//! The connectors of the Kafka Connect cluster that `tidemark.connect.url` names.
//!
//! The node calls Connect with its own login, so the console checks the user's rights: Describe on the
//! cluster for the list, and Alter for a change. No form takes an address.

use crate::once::Once;
use crate::prelude::*;
use axum::Extension;
use client::connect::{Action, Connect, Connector};
use model::security::AclOperation;
use protocol::messages::describe_cluster::DescribeClusterRequest;
use tracing::info;

const LIST: &str = "/console/connectors";

pub(crate) fn routes() -> Router {
    Router::new().route(LIST, get(list).post(change))
}

#[derive(Template)]
#[template(path = "connectors.html")]
struct List {
    is_configured: bool,
    rows: Vec<Connector>,
    pager: Pager,
    may_change: bool,
    once: String,
}

#[derive(Deserialize)]
struct Change {
    name: String,
    action: Action,
    #[serde(default)]
    once: String,
}

/// Whether the principal may perform an operation on the cluster.
async fn may(cx: &Context, operation: AclOperation) -> Result<bool> {
    let request =
        DescribeClusterRequest { include_cluster_authorized_operations: true, ..Default::default() };
    Ok(cx.call(&request).await?.cluster_authorized_operations & (1 << operation.id()) != 0)
}

async fn connect(cx: &Context, needed: AclOperation) -> Result<Option<Connect>> {
    if !may(cx, needed).await? {
        return Err(PageError::forbidden(format!("This needs the {needed:?} permission on the cluster.")));
    }
    cx.session.node().kafka_connect().await.transpose().map_err(failed)
}

fn failed(why: String) -> PageError {
    PageError::unavailable(format!("The request failed: {why}."))
}

async fn list(cx: Context, paging: Paging) -> Result<Page> {
    let connect = connect(&cx, AclOperation::Describe).await?;
    let mut rows = match &connect {
        Some(connect) => connect.connectors().await.map_err(failed)?,
        None => Vec::new(),
    };
    rows.retain(|it| paging.matches(&it.name));
    rows.sort_by_key(|it| it.state() != "FAILED");
    let ((rows, pager), may_change) = (paging.cut(rows), may(&cx, AclOperation::Alter).await?);
    let list = List { is_configured: connect.is_some(), rows, pager, may_change, once: Once::token(&cx) };
    let page = Page::new("Connectors", &list);
    Ok(if list.is_configured { page.live() } else { page })
}

async fn change(
    cx: Context,
    Extension(forms): Extension<Once>,
    Form(form): Form<Change>,
) -> Result<Redirect> {
    let connect = connect(&cx, AclOperation::Alter).await?;
    let connect = connect.ok_or_else(|| PageError::not_found("This node has no tidemark.connect.url."))?;
    let (Change { name, action, once }, identity) = (form, cx.session.identity().clone());
    let connector = name.clone();
    let change = async move {
        connect.change(&connector, action).await.map_err(failed)?;
        let (principal, host, action) = (identity.principal, identity.address, action.name());
        info!(target: "tidemark_server::security::audit", %principal, %host, ?connector, action, "changed a connector");
        Ok(Redirect::to(LIST).flash(format!("Asked Kafka Connect to {action} {connector}.")))
    };
    forms.run(&cx, &once, (name, action.name()), change).await
}

fn tone(state: &str) -> &'static str {
    match state {
        "RUNNING" => "ok",
        "FAILED" => "bad",
        _ => "warn",
    }
}
