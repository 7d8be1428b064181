//! Parses Kafka's message schemas, which are JSON with `//` comments.

use std::collections::BTreeMap;
use std::path::Path;

use records::message::Versions;
use serde_json::Value;

/// A message as its schema describes it.
#[derive(Clone, Debug)]
pub struct Schema {
    /// Its name.
    pub name: String,
    /// The API key or record type.
    pub api_key: Option<i64>,
    /// The valid versions.
    pub versions: Versions,
    /// Whether the highest version is unstable. Kafka advertises such a version only if configured to.
    pub unstable: bool,
    /// The flexible versions.
    pub flexible: Versions,
    /// The fields in wire order.
    pub fields: Vec<Field>,
}

/// A field as its schema describes it.
#[derive(Clone, Debug)]
pub struct Field {
    /// Its name.
    pub name: String,
    /// The type, with a `[]` prefix for arrays: `int32`, `[]string`, `[]Topic`.
    pub ty: String,
    /// The versions that have the field.
    pub versions: Versions,
    /// The versions in which it is nullable.
    pub nullable: Versions,
    /// The versions in which it is tagged.
    pub tagged: Versions,
    /// Its tag.
    pub tag: Option<u32>,
    /// The default as written in the schema, or empty if there is none.
    pub default: String,
    /// Whether it may be dropped in versions that do not have it.
    pub ignorable: bool,
    /// The nested fields, for a struct type.
    pub fields: Vec<Field>,
}

/// Every schema in `testdata/schemas/<folder>`, by name.
pub fn load(folder: &str) -> BTreeMap<String, Schema> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata/schemas").join(folder);
    let mut schemas = BTreeMap::new();
    for entry in std::fs::read_dir(&directory).expect("the folder of schemas") {
        let path = entry.expect("a schema").path();
        let text = std::fs::read_to_string(&path).expect("a schema is text");
        let json = serde_json::from_str(&without_comments(&text));
        let schema = schema(&json.unwrap_or_else(|error| panic!("{}: {error}", path.display())));
        schemas.insert(schema.name.clone(), schema);
    }
    schemas
}

/// The schemas of all declared messages. Names are unique across folders.
pub fn load_all() -> BTreeMap<String, Schema> {
    ["clients", "metadata", "groups", "consumer-groups", "streams-groups", "share", "storage"]
        .into_iter()
        .flat_map(load)
        .collect()
}

fn schema(json: &Value) -> Schema {
    Schema {
        name: text(json, "name"),
        api_key: json["apiKey"].as_i64(),
        versions: versions(json, "validVersions"),
        unstable: json["latestVersionUnstable"].as_bool().unwrap_or(false),
        flexible: versions(json, "flexibleVersions"),
        fields: fields(json, &json["commonStructs"]),
    }
}

/// The fields of a struct. A struct that is used more than once is defined in `commonStructs`.
fn fields(json: &Value, common: &Value) -> Vec<Field> {
    let described = json["fields"].as_array().or_else(|| {
        let name = json["type"].as_str()?.trim_start_matches("[]");
        common.as_array()?.iter().find(|one| one["name"] == name)?["fields"].as_array()
    });
    let Some(described) = described else { return Vec::new() };
    described
        .iter()
        .map(|json| Field {
            name: text(json, "name"),
            ty: text(json, "type"),
            versions: versions(json, if json["versions"].is_null() { "taggedVersions" } else { "versions" }),
            nullable: versions(json, "nullableVersions"),
            tagged: versions(json, "taggedVersions"),
            tag: json["tag"].as_u64().map(|tag| tag as u32),
            default: match &json["default"] {
                Value::Null => String::new(),
                Value::String(text) => text.clone(),
                other => other.to_string(),
            },
            ignorable: json["ignorable"].as_bool().unwrap_or(false),
            fields: fields(json, common),
        })
        .collect()
}

fn text(json: &Value, key: &str) -> String {
    json[key].as_str().unwrap_or_else(|| panic!("{key} is not a string in {json}")).to_owned()
}

fn versions(json: &Value, key: &str) -> Versions {
    json[key].as_str().map_or(Versions::NONE, |text| Versions::parse(text.trim()))
}

/// Removes `//` comments outside strings.
fn without_comments(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut chars = text.chars().peekable();
    let (mut string, mut escaped) = (false, false);
    while let Some(c) = chars.next() {
        if !string && c == '/' && chars.peek() == Some(&'/') {
            while chars.peek().is_some_and(|c| *c != '\n') {
                chars.next();
            }
            continue;
        }
        out.push(c);
        if escaped {
            escaped = false;
        } else if string && c == '\\' {
            escaped = true;
        } else if c == '"' {
            string = !string;
        }
    }
    out
}

impl Field {
    /// The default of a numeric field: decimal, hexadecimal with `0x`, or zero if absent.
    pub fn number(&self) -> i64 {
        match self.default.strip_prefix("0x") {
            Some(digits) => i64::from_str_radix(digits, 16).expect("a hexadecimal default"),
            None if self.default.is_empty() => 0,
            None => self.default.parse().expect("a decimal default"),
        }
    }

    /// Whether the default is null, either explicitly or because the field holds records (`FieldSpec.java`).
    pub fn defaults_to_null(&self) -> bool {
        self.default == "null" || self.ty == "records"
    }
}
