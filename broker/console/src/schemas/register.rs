//! Registers a schema, or only checks whether it is compatible.

use super::{LIST, call, readable_text, subpage, version, version_url};
use crate::prelude::*;
use registry::{Reference, Request, SchemaInput, Version, View};

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Input {
    subject: String,
    format: String,
    schema: String,
    /// One `NAME SUBJECT VERSION` on each line.
    references: String,
    /// The button that only checks the schema.
    check: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct Existing {
    /// The subject that gets a new version.
    #[serde(default)]
    name: String,
}

#[derive(Template)]
#[template(path = "schemas/register.html")]
struct Register<'a> {
    input: &'a Input,
    cancel: String,
    /// The result of a check.
    incompatibilities: Option<Vec<String>>,
}

pub(super) async fn form(cx: Context, Query(Existing { name }): Query<Existing>) -> Page {
    let mut input = Input { subject: name.clone(), ..Input::default() };
    if !name.is_empty()
        && let Ok(latest) = version(&cx, &name, Version::Latest).await
    {
        let references =
            latest.references.iter().map(|it| format!("{} {} {}\n", it.name, it.subject, it.version));
        (input.references, input.schema) = (references.collect(), readable_text(&latest));
        input.format = latest.schema_type;
    }
    input.page(&name, None)
}

pub(super) async fn register(
    cx: Context,
    Query(Existing { name }): Query<Existing>,
    Form(input): Form<Input>,
) -> Response {
    submit(&cx, &name, &input)
        .await
        .unwrap_or_else(|why| input.page(&name, None).error(why.message).into_response())
}

async fn submit(cx: &Context, existing: &str, input: &Input) -> Result<Response> {
    let (subject, schema) =
        (input.subject.trim().to_owned(), Box::new(input.schema().map_err(PageError::bad_request)?));
    if input.check.is_some() {
        let request =
            Request::Compatibility { subject, version: None, schema, normalize: false, verbose: true };
        let faults = schema::readable_faults(&call!(cx, request => Incompatibilities)?);
        return Ok(input.page(existing, Some(faults)).into_response());
    }
    let request =
        Request::Register { subject: subject.clone(), schema, normalize: false, view: View::default() };
    let registered = call!(cx, request => Schema)?;
    let target =
        registered.version.map_or_else(|| url::subject(&subject), |number| version_url(&subject, number));
    Ok(Redirect::to(target)
        .flash(format!("The schema is registered with id {}.", registered.id))
        .into_response())
}

impl Input {
    fn page(&self, existing: &str, incompatibilities: Option<Vec<String>>) -> Page {
        let (title, cancel) = if existing.is_empty() {
            ("Register schema", LIST.to_owned())
        } else {
            ("New version", url::subject(existing))
        };
        subpage(title, existing, &Register { input: self, cancel, incompatibilities })
    }

    fn schema(&self) -> Result<SchemaInput, String> {
        if self.subject.trim().is_empty() || self.schema.trim().is_empty() {
            return Err("Enter a subject and a schema.".into());
        }
        let reference = |(index, line): (usize, &str)| {
            parse_reference(line)
                .ok_or_else(|| format!("Line {} of the references is not NAME SUBJECT VERSION.", index + 1))
        };
        let lines = self.references.lines().enumerate().filter(|(_, line)| !line.trim().is_empty());
        Ok(SchemaInput {
            schema: Some(self.schema.replace("\r\n", "\n")),
            schema_type: Some(self.format.clone()),
            references: lines.map(reference).collect::<Result<_, _>>()?,
            ..SchemaInput::default()
        })
    }
}

/// The subject may contain spaces.
fn parse_reference(line: &str) -> Option<Reference> {
    let (name, rest) = line.trim().split_once(' ')?;
    let (subject, version) = rest.trim_start().rsplit_once(' ')?;
    let version = if version == "latest" { -1 } else { version.parse().ok()? };
    Some(Reference { name: name.to_owned(), subject: subject.trim_end().to_owned(), version })
}
