//! Tests of authorization, and of the JSON in which requests cross nodes.

use crate::fixture::*;
use crate::*;
use serde_json::json;

/// Sends a request as a client that has every right on the subject `mine`, and no other.
fn restricted(f: &mut Fixture, request: Request) -> Result<Response, u32> {
    f.send_as(&|resource, _| resource == Resource::Subject("mine"), request)
}

fn set_config(subject: &str, body: serde_json::Value) -> Request {
    Request::SetConfig { subject: Some(subject.into()), update: serde_json::from_value(body).unwrap() }
}

fn fixture() -> Fixture {
    let mut f = Fixture::default();
    for (subject, fields) in [("hidden", "A"), ("mine", "A"), ("hidden", "Ab"), (":.c:mine", "Abc")] {
        f.register(subject, record(fields)).unwrap();
    }
    f
}

#[test]
fn lists_have_only_readable_subjects() {
    let (mut f, page) = (fixture(), Page::default());
    let names = |name: &str| Ok(Response::Names(vec![name.to_owned()]));
    let subjects = Request::Subjects { prefix: ":*:".into(), deleted: Deleted::Include, page };
    assert_eq!(restricted(&mut f, subjects), names("mine"));
    assert_eq!(
        restricted(&mut f, Request::SubjectsOfId { id: 1, subject: None, deleted: true, page }),
        names("mine")
    );
    assert_eq!(restricted(&mut f, Request::Contexts { prefix: String::new(), page }), names("."));
    let prefix = ":*:".to_owned();
    let schemas =
        Request::Schemas { prefix, deleted: true, latest_only: false, aliases: true, rule_type: None, page };
    assert!(matches!(restricted(&mut f, schemas), Ok(Response::Schemas(schemas)) if schemas.len() == 1));
    let Ok(Response::Schema(shared)) = restricted(&mut f, by_id(1, Some("hidden"))) else { panic!() };
    assert_eq!(shared.subject.as_deref(), Some("mine"));
}

#[test]
fn other_subjects_cannot_be_reached_indirectly() {
    let mut f = fixture();
    let (guid, hidden) = (f.by_id(2, None).unwrap().guid, || Some("hidden".to_owned()));
    f.set_mode("mine", Mode::Import, true).unwrap();
    for request in [
        by_id(2, None),
        by_id(2, Some("mine")),
        Request::SchemaByGuid { guid: guid.clone(), view: View::default() },
        Request::Resolve(Selector::Guid(guid)),
        Request::Resolve(Selector::Version { subject: "hidden".into(), version: Version::Latest }),
        register("mine", using("U", "R", "hidden", 1)),
        register("mine", with(record("Ax"), json!({"id": 9}))),
        register("hidden", record("A")),
        Request::DeleteSubject { subject: "hidden".into(), permanent: false },
        Request::GetConfig { subject: hidden(), default_to_global: true },
        Request::SetMode { subject: hidden(), mode: None, force: false },
        Request::SetConfig {
            subject: Some(":.:".into()),
            update: Box::new(ConfigUpdate::level(Level::None)),
        },
        Request::DeleteContext { context: ":.d:".into() },
    ] {
        assert_eq!(restricted(&mut f, request.clone()), Err(40301), "{request:?}");
    }
    let (subject, view) = ("mine".to_owned(), View::default());
    let lookup =
        Request::Lookup { subject, schema: input(record("Abc")), normalize: false, deleted: false, view };
    assert_eq!(restricted(&mut f, lookup), Err(40403));
    f.configure("mine", json!({"alias": "hidden"}));
    assert_eq!(restricted(&mut f, register("mine", record("A"))), Err(40301));
}

#[test]
fn alias_needs_every_right_on_its_target() {
    let mut f = fixture();
    for alias in ["hidden", ":.:hidden", ":.c:mine", ":.c:", ":.:"] {
        assert_eq!(restricted(&mut f, set_config("mine", json!({"alias": alias}))), Err(40301), "{alias}");
    }
    for lacking in [Action::Read, Action::Write, Action::Delete, Action::Configure] {
        let rights =
            |resource: Resource, action| (resource, action) != (Resource::Subject("hidden"), lacking);
        assert_eq!(f.send_as(&rights, set_config("mine", json!({"alias": "hidden"}))), Err(40301));
    }
    let on_subjects = |resource: Resource, _| resource != Resource::Registry;
    assert_eq!(f.send_as(&on_subjects, set_config("mine", json!({"alias": ":.new:mine"}))), Err(40301));
    assert!(f.send_as(&on_subjects, set_config("mine", json!({"alias": "hidden"}))).is_ok());
    for update in [json!({"compatibility": "NONE"}), json!({"alias": ""}), json!({"alias": null})] {
        assert!(restricted(&mut f, set_config("mine", update)).is_ok());
    }
}

#[test]
fn delete_through_an_alias_needs_the_right_for_both_names() {
    let mut f = fixture();
    f.configure("mine", json!({"alias": "hidden"}));
    let delete = || Request::DeleteSubject { subject: "mine".into(), permanent: false };
    for denied in ["mine", "hidden"] {
        let rights =
            |resource: Resource, action| (resource, action) != (Resource::Subject(denied), Action::Delete);
        assert_eq!(f.send_as(&rights, delete()), Err(40301), "{denied}");
    }
    assert_eq!(f.delete_version("mine", 2, false), Ok(()));
    assert_eq!(f.versions("hidden"), [1, -2]);
}

#[test]
fn denied_alias_does_not_reveal_its_target() {
    let mut f = fixture();
    f.register("other", record("B")).unwrap();
    f.register("second", record("B")).unwrap();
    f.configure("hidden", json!({"alias": "second"}));
    let rights = |resource: Resource, _| resource != Resource::Subject("hidden");
    let selector = Selector::Version { subject: "hidden".into(), version: Version::Latest };
    for request in [Request::Resolve(selector), register("hidden", record("B"))] {
        assert_eq!(f.send_as(&rights, request), Err(40301));
    }
    let Ok(Response::Schema(found)) = f.send_as(&rights, by_id(3, Some("hidden"))) else { panic!() };
    assert_eq!(found.subject.as_deref(), Some("other"));
}

#[test]
fn alias_of_an_alias_is_not_followed() {
    let mut f = fixture();
    f.configure("first", json!({"alias": "mine"}));
    f.configure("mine", json!({"alias": "hidden"}));
    assert_eq!(f.latest("first").unwrap().subject.as_deref(), Some("mine"));
}

#[test]
fn registration_needs_the_right_to_read_its_subject() {
    let rights = |_: Resource, action| action != Action::Read;
    assert_eq!(fixture().send_as(&rights, register("mine", json!({}))), Err(40301));
}

#[test]
fn mode_change_of_a_context_needs_rights_on_the_subjects_that_it_changes() {
    let mut f = fixture();
    f.delete(":.c:mine", false).unwrap();
    f.set_mode(":.c:mine", Mode::ReadOnly, false).unwrap();
    let context = || Some(":.c:".to_owned());
    for request in [
        Request::DeleteMode { subject: context(), recursive: true },
        Request::SetMode { subject: context(), mode: Some(Mode::Import), force: false },
    ] {
        let step = f.registry.handle(request, &|resource, _| resource == Resource::Registry, NOW);
        let error = f.complete(step).unwrap_err();
        assert!(error.code() == 40301 && !error.to_string().contains("mine"), "{error}");
    }
}

#[test]
fn subject_with_another_schema_under_the_same_id_does_not_count_for_it() {
    let mut f = Fixture::default();
    for (subject, fields) in [("hidden", "A"), ("mine", "B")] {
        let key = json!({"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1});
        let value = with(record(fields), json!({"subject": subject, "version": 1, "id": 1}));
        let _ = f.adopt(&key.to_string(), &value.to_string());
    }
    let resolved = f.send(Request::Resolve(Selector::Id { id: 1, subject: None }));
    assert!(matches!(resolved, Ok(Response::Resolved(it)) if it.subjects == ["hidden"]));
    assert_eq!(f.registry.subjects_with_schema(1, None, &|_, _| true), ["hidden"]);
}

#[test]
fn requests_and_responses_survive_json() {
    let mut f = fixture();
    let update = serde_json::from_value(json!({"alias": null})).unwrap();
    for request in [
        register("s", using("U", "R", "mine", 1)),
        by_id(9, None),
        Request::SetConfig { subject: None, update },
    ] {
        assert_eq!(serde_json::from_value::<Request>(json!(request)).unwrap(), request);
        let response = f.send(request);
        assert_eq!(serde_json::from_value::<Result<Response, Error>>(json!(response)).unwrap(), response);
    }
}

#[test]
fn first_use_of_a_context_needs_a_right_on_the_registry() {
    let mut f = fixture();
    for (subject, expected) in [(":.c:s", Ok(())), (":.new:s", Err(40301))] {
        let update = Box::new(ConfigUpdate::level(Level::None));
        for request in [
            register(subject, record("A")),
            Request::SetConfig { subject: Some(subject.into()), update },
            Request::SetMode { subject: Some(subject.into()), mode: Some(Mode::ReadWrite), force: false },
        ] {
            let step = f.registry.handle(request, &|resource, _| resource != Resource::Registry, NOW);
            assert_eq!(f.complete(step).map(drop).map_err(|error| error.code()), expected, "{subject}");
        }
    }
}

#[test]
fn array_in_place_of_a_scalar_is_rejected_before_it_is_read() {
    for start in [r#"{"id":["#, r#"{"references":[{"version":["#, r#"{"metadata":{"properties":{"p":["#] {
        let error = serde_json::from_str::<SchemaInput>(start).unwrap_err();
        assert!(error.is_data(), "{error}");
    }
    assert_eq!(input(json!({"id": "7", "version": null})).id, Some(7));
}
