//! Translates the call of each route into a request to the registry.

use super::call::Call;
use super::reply;
use crate::error::ApiError;
use ::registry::subject::ALL_CONTEXTS;
use ::registry::{Mode, Request};
use serde::Deserialize;
use serde::de::IgnoredAny;

type Translated = Result<Request, ApiError>;

/// The fields of a registration that edit the tags in a schema's text.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct TagEdits {
    schema_tags_to_add: Option<Vec<IgnoredAny>>,
    schema_tags_to_remove: Option<Vec<IgnoredAny>>,
    propagate_schema_tags: Option<bool>,
}

#[derive(Deserialize)]
struct ModeUpdate {
    mode: Option<String>,
}

pub(super) fn schemas(call: &Call) -> Translated {
    Ok(Request::Schemas {
        prefix: call.in_context(call.value("subjectPrefix").unwrap_or_default())?,
        deleted: call.flag("deleted"),
        latest_only: call.flag("latestOnly"),
        aliases: call.flag("aliases"),
        rule_type: call.value("ruleType").map(str::to_owned),
        page: call.page()?,
    })
}

pub(super) fn schema_by_id(call: &Call) -> Translated {
    let fetch_max_id = call.flag("fetchMaxId");
    Ok(Request::SchemaById {
        id: call.id()?,
        subject: call.subject_of_id()?,
        view: call.view(),
        fetch_max_id,
    })
}

pub(super) fn subjects_of_id(call: &Call) -> Translated {
    let (deleted, page) = (call.flag("deleted"), call.page()?);
    Ok(Request::SubjectsOfId { id: call.id()?, subject: call.subject_of_id()?, deleted, page })
}

pub(super) fn versions_of_id(call: &Call) -> Translated {
    let (deleted, page) = (call.flag("deleted"), call.page()?);
    Ok(Request::VersionsOfId { id: call.id()?, subject: call.subject_of_id()?, deleted, page })
}

pub(super) fn schema_by_guid(call: &Call) -> Translated {
    Ok(Request::SchemaByGuid { guid: call.segment("guid").unwrap_or_default().to_owned(), view: call.view() })
}

pub(super) fn ids_of_guid(call: &Call) -> Translated {
    Ok(Request::IdsOfGuid { guid: call.segment("guid").unwrap_or_default().to_owned() })
}

pub(super) fn subjects(call: &Call) -> Translated {
    let everything = if call.segment("context").is_some() { "" } else { ALL_CONTEXTS };
    let prefix = call.in_context(call.values("subjectPrefix").next().unwrap_or(everything))?;
    Ok(Request::Subjects { prefix, deleted: call.deleted(), page: call.page()? })
}

pub(super) fn lookup(call: &Call) -> Translated {
    let (normalize, deleted) = (call.flag("normalize"), call.flag("deleted"));
    Ok(Request::Lookup {
        subject: call.subject()?,
        schema: call.json()?,
        normalize,
        deleted,
        view: call.view(),
    })
}

pub(super) fn delete_subject(call: &Call) -> Translated {
    Ok(Request::DeleteSubject { subject: call.subject()?, permanent: call.flag("permanent") })
}

pub(super) fn schema_by_metadata(call: &Call) -> Translated {
    let pairs = call.values("key").zip(call.values("value"));
    let properties = pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
    let (deleted, view) = (call.flag("deleted"), call.view());
    Ok(Request::SchemaByMetadata { subject: call.subject()?, properties, deleted, view })
}

pub(super) fn versions(call: &Call) -> Translated {
    let (deleted, deleted_as_negative) = (call.deleted(), call.flag("deletedAsNegative"));
    Ok(Request::Versions { subject: call.subject()?, deleted, deleted_as_negative, page: call.page()? })
}

pub(super) fn register(call: &Call) -> Translated {
    let edits: TagEdits = call.json()?;
    if edits.schema_tags_to_add.iter().chain(&edits.schema_tags_to_remove).any(|tags| !tags.is_empty())
        || edits.propagate_schema_tags == Some(true)
    {
        return Err(ApiError::coded(42205, "This registry does not edit tags. Write them into the schema."));
    }
    let (normalize, view) = (call.flag("normalize"), call.view());
    Ok(Request::Register { subject: call.subject()?, schema: call.json()?, normalize, view })
}

pub(super) fn schema_by_version(call: &Call) -> Translated {
    let (deleted, view) = (call.flag("deleted"), call.view());
    Ok(Request::SchemaByVersion { subject: call.subject()?, version: call.version()?, deleted, view })
}

pub(super) fn delete_version(call: &Call) -> Translated {
    let permanent = call.flag("permanent");
    Ok(Request::DeleteVersion { subject: call.subject()?, version: call.version()?, permanent })
}

pub(super) fn referenced_by(call: &Call) -> Translated {
    let (deleted, page) = (call.flag("deleted"), call.page()?);
    Ok(Request::ReferencedBy { subject: call.subject()?, version: call.version()?, deleted, page })
}

pub(super) fn compatibility(call: &Call) -> Translated {
    Ok(Request::Compatibility {
        subject: call.subject()?,
        schema: call.json()?,
        version: call.segment("version").map(|_| call.version()).transpose()?,
        normalize: call.flag("normalize"),
        verbose: call.flag("verbose"),
    })
}

pub(super) fn get_config(call: &Call) -> Translated {
    Ok(Request::GetConfig { subject: call.scope()?, default_to_global: call.flag("defaultToGlobal") })
}

pub(super) fn set_config(call: &Call) -> Translated {
    Ok(Request::SetConfig { subject: call.scope()?, update: call.json()? })
}

pub(super) fn delete_config(call: &Call) -> Translated {
    Ok(Request::DeleteConfig { subject: call.scope()? })
}

pub(super) fn get_mode(call: &Call) -> Translated {
    Ok(Request::GetMode { subject: call.scope()?, default_to_global: call.flag("defaultToGlobal") })
}

pub(super) fn set_mode(call: &Call) -> Translated {
    let ModeUpdate { mode } = call.json()?;
    let mode = mode.as_deref().map(Mode::parse).transpose().map_err(reply::error)?;
    Ok(Request::SetMode { subject: call.scope()?, mode, force: call.flag("force") })
}

pub(super) fn delete_mode(call: &Call) -> Translated {
    Ok(Request::DeleteMode { subject: call.scope()?, recursive: call.flag("recursive") })
}

pub(super) fn contexts(call: &Call) -> Translated {
    Ok(Request::Contexts {
        prefix: call.value("contextPrefix").unwrap_or_default().to_owned(),
        page: call.page()?,
    })
}

pub(super) fn delete_context(call: &Call) -> Translated {
    Ok(Request::DeleteContext { context: call.subject()? })
}
