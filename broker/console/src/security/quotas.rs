//! Lists, sets and deletes client quotas.

use super::quota_form::{self, Key};
use super::{Fields, field};
use crate::prelude::*;
use client::admin::{Quota, QuotaEntity, QuotaName};

const LIST: &str = "/console/quotas";
const ADD: &str = "/console/quotas/add";
const EDIT: &str = "/console/quotas/edit";
const DELETE: &str = "/console/quotas/delete";

pub(super) fn routes() -> Router {
    Router::new()
        .route(LIST, get(list))
        .route(ADD, get(ask_add).post(add))
        .route(EDIT, get(ask_edit).post(edit))
        .route(DELETE, get(ask_delete).post(delete))
}

#[derive(Template)]
#[template(path = "security/quotas.html")]
struct List {
    rows: Vec<Row>,
    pager: Pager,
}

struct Row {
    entity: QuotaEntity,
    /// The label and the value of each quota.
    limits: Vec<(&'static str, String)>,
    edit: String,
    delete: String,
}

#[derive(Template)]
#[template(path = "security/quota_form.html")]
struct QuotaForm<'a> {
    /// The name and the label of each part of the entity that the user may enter.
    parts: &'static [(&'static str, &'static str)],
    keys: Vec<&'static Key>,
    fields: &'a Fields,
}

/// Selects the tab of the form.
#[derive(Deserialize)]
struct Kind {
    #[serde(default)]
    by_ip: bool,
}

async fn list(cx: Context, paging: Paging) -> Result<Page> {
    let mut quotas = cx.admin().await?.quotas().await?;
    quotas.retain(|quota| paging.matches(&quota.entity.to_string()));
    let (quotas, pager) = paging.cut(quotas);
    Ok(Page::new("Quotas", &List { rows: quotas.into_iter().map(Row::new).collect(), pager })
        .subtitle("Each broker enforces a quota by itself, and throttles the clients that exceed it.")
        .action("Set quota", ADD))
}

async fn ask_add(Query(Kind { by_ip }): Query<Kind>) -> Page {
    add_page(by_ip, &Fields::new())
}

fn add_page(by_ip: bool, fields: &Fields) -> Page {
    let parts: &[_] =
        if by_ip { &[("ip", "IP address")] } else { &[("user", "User"), ("client-id", "Client ID")] };
    let example = QuotaEntity { ip: by_ip.then_some(QuotaName::Default), ..QuotaEntity::default() };
    Page::new("Set quota", &QuotaForm { parts, keys: quota_form::keys(&example).collect(), fields })
        .crumb("Quotas", LIST)
        .tab("User and client ID", ADD, !by_ip)
        .tab("IP address", format!("{ADD}?by_ip=true"), by_ip)
}

async fn add(cx: Context, Query(Kind { by_ip }): Query<Kind>, Form(mut fields): Form<Fields>) -> Response {
    // This form does not show the entity's current quotas, so an empty field must not remove one.
    fields.retain(|(_, value)| !value.trim().is_empty());
    fields.iter_mut().for_each(|(_, value)| *value = value.trim().to_owned());
    match store(&cx, &fields, &fields).await {
        Ok(redirect) => redirect.into_response(),
        Err(error) => add_page(by_ip, &fields).rejected(error).into_response(),
    }
}

async fn ask_edit(cx: Context, Query(query): Query<Fields>) -> Result<Page> {
    let Quota { entity, values } = find(&cx, &query).await?;
    Ok(edit_page(&entity, &values.into_iter().map(|(key, value)| (key, value.to_string())).collect()))
}

fn edit_page(entity: &QuotaEntity, fields: &Fields) -> Page {
    let form = QuotaForm { parts: &[], keys: quota_form::keys(entity).collect(), fields };
    Page::new(format!("Quotas of {entity}"), &form).crumb("Quotas", LIST)
}

async fn edit(cx: Context, Query(query): Query<Fields>, Form(fields): Form<Fields>) -> Result<Response> {
    let entity = quota_form::entity(&query).map_err(PageError::bad_request)?;
    Ok(match store(&cx, &query, &fields).await {
        Ok(redirect) => redirect.into_response(),
        Err(error) => edit_page(&entity, &fields).rejected(error).into_response(),
    })
}

async fn store(cx: &Context, entity: &Fields, limits: &Fields) -> Result<Redirect> {
    let entity = quota_form::entity(entity).map_err(PageError::bad_request)?;
    let changes = quota_form::changes(&entity, limits).map_err(PageError::bad_request)?;
    cx.admin().await?.alter_quotas(&entity, &changes).await?;
    Ok(Redirect::to(LIST).flash(format!("Set the quotas of {entity}.")))
}

async fn ask_delete(cx: Context, Query(query): Query<Fields>) -> Result<Page> {
    let quota = find(&cx, &query).await?;
    Ok(Confirm::new(format!("Delete the quotas of {}?", quota.entity), "Delete quotas", LIST)
        .text("Its clients get the next less specific quota, or no limit if there is none.")
        .page()
        .crumb("Quotas", LIST))
}

async fn delete(cx: Context, Query(query): Query<Fields>) -> Result<Redirect> {
    let Quota { entity, values } = find(&cx, &query).await?;
    let removals: Vec<_> = values.into_keys().map(|key| (key, None)).collect();
    cx.admin().await?.alter_quotas(&entity, &removals).await?;
    Ok(Redirect::to(LIST).flash(format!("Deleted the quotas of {entity}.")))
}

async fn find(cx: &Context, query: &Fields) -> Result<Quota> {
    let entity = quota_form::entity(query).map_err(PageError::bad_request)?;
    let quota = cx.admin().await?.quotas().await?.into_iter().find(|quota| quota.entity == entity);
    quota.ok_or_else(|| PageError::not_found(format!("There is no quota for {entity}.")))
}

impl Row {
    fn new(Quota { entity, values }: Quota) -> Row {
        let limit = |key: &Key| Some((key.label, quota_form::display(key.name, *values.get(key.name)?)));
        let limits = quota_form::keys(&entity).filter_map(limit).collect();
        let [edit, delete] =
            [EDIT, DELETE].map(|path| url::with_query(path, &quota_form::fields_of(&entity)));
        Row { entity, limits, edit, delete }
    }
}

impl QuotaForm<'_> {
    fn value(&self, name: &str) -> &str {
        field(self.fields, name).unwrap_or_default()
    }

    fn is_default(&self, part: &str) -> bool {
        quota_form::is_default(self.fields, part)
    }
}
