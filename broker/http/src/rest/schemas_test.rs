//! Tests that only the registry parses the schema in a request, after it has checked the ACLs.

use super::*;
use crate::fixture::{Fixture, MockNode};
use crate::node::{BoxFuture, Identity};
use crate::registry_service::{RegistryService, SubjectSchema};
use crate::rest::media;
use std::sync::Arc;

/// Rejects every request with this error.
struct Rejecting(Error);

impl RegistryService for Rejecting {
    fn request<'a>(&'a self, _: &'a Identity, _: Request) -> BoxFuture<'a, Result<Response, Error>> {
        Box::pin(async { Err(self.0.clone()) })
    }

    fn schema_by_key<'a>(
        &'a self,
        _: &'a Identity,
        _: SchemaKey,
        _: Option<&'a str>,
    ) -> BoxFuture<'a, Result<Schema, Error>> {
        Box::pin(async { Err(self.0.clone()) })
    }

    fn latest_schema<'a>(
        &'a self,
        _: &'a Identity,
        _: &'a str,
    ) -> BoxFuture<'a, Result<Option<SubjectSchema>, Error>> {
        Box::pin(async { Err(self.0.clone()) })
    }
}

#[tokio::test]
async fn invalid_schema_gets_the_error_of_the_registry() {
    for (error, code) in [(Error::Forbidden("no".into()), 40301), (Error::InvalidSchema("no".into()), 42205)]
    {
        let fixture = Fixture::new(MockNode::default().with_registry(Arc::new(Rejecting(error))));
        let body = r#"{"value_schema":"{","records":[{"value":1}]}"#;
        let reply =
            fixture.request("POST", "/topics/t", &[("content-type", media::V2_JSON_SCHEMA)], body).await;
        assert_eq!(reply.json()["error_code"], code, "{reply:?}");
    }
}

#[test]
fn name_in_a_text_is_that_of_the_parsed_schema() {
    let cases = [
        (Format::Avro, r#"{"type":"record","name":"R","namespace":"a.b","fields":[]}"#),
        (Format::Avro, r#"{"type":"record","name":"c.R","namespace":"a.b","fields":[]}"#),
        (Format::Avro, r#"{"type":"record","name":"R","namespace":"","fields":[]}"#),
        (Format::Json, r#"{"type":"object","title":"T"}"#),
        (Format::Protobuf, r#"syntax = "proto3"; package p; message M {}"#),
    ];
    for (format, text) in cases {
        let parsed = Schema::parse(format, text, &[]).unwrap();
        assert_eq!(name_in_text(format, text).unwrap().as_deref(), parsed.record_name(), "{text}");
    }
}
