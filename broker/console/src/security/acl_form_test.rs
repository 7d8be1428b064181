//! Tests the ACL form, its links and its filter.

use super::*;

fn fields(query: &str) -> Fields {
    let pairs = query.split('&').filter_map(|pair| pair.split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

fn created(query: &str) -> Result<Vec<AclBinding>, String> {
    Ok(AclForm::parse(&fields(query))?.checked()?.bindings())
}

#[test]
fn form_creates_one_acl_for_each_operation() {
    let acls = created("principal=alice&name=orders&operation=READ&operation=DESCRIBE&host=::1").unwrap();
    assert_eq!(
        acls.iter().map(ToString::to_string).collect::<Vec<_>>(),
        [
            "ALLOW User:alice from 0:0:0:0:0:0:0:1 READ on TOPIC:LITERAL:orders",
            "ALLOW User:alice from 0:0:0:0:0:0:0:1 DESCRIBE on TOPIC:LITERAL:orders"
        ]
    );
    let cluster = created("principal=*&resource=CLUSTER&pattern=PREFIXED&operation=ALTER").unwrap();
    assert_eq!(cluster[0].to_string(), "ALLOW User:* from * ALTER on CLUSTER:LITERAL:kafka-cluster");
}

#[test]
fn form_rejects_acls_that_never_match() {
    for (query, reason) in [
        ("name=t&operation=READ", "user's name"),
        ("principal=user:a&name=t&operation=READ", "case-sensitive"),
        ("principal=a&name=t&operation=READ&host=localhost", "IP address"),
        ("principal=a&operation=READ", "resource's name"),
        ("principal=a&name=t*&operation=READ", "not a pattern"),
        ("principal=a&name=*&pattern=PREFIXED&operation=READ", "not a pattern"),
        ("principal=a&name=g&resource=GROUP&operation=WRITE", "Write does not apply"),
        ("principal=a&name=t", "at least one operation"),
        ("principal=a&name=t&operation=ANY", "not a value"),
    ] {
        let error = created(query).unwrap_err();
        assert!(error.contains(reason), "{query}: {error}");
    }
}

#[test]
fn link_restores_an_acl_that_the_form_would_reject() {
    let mut acl = created("principal=a&name=t&operation=READ&permission=DENY").unwrap().remove(0);
    (acl.host, acl.resource_name) = ("localhost".to_owned(), " t*".to_owned());
    let link = AclForm::fields_of(&acl).map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
    assert_eq!(AclForm::parse(&link).unwrap().bindings(), [acl]);
}

#[test]
fn filter_includes_prefixes_and_wildcards() {
    let matches = |filter: &str, acl: &str| {
        let acl = created(&format!("{acl}&operation=READ")).unwrap().remove(0);
        Filter::parse(&fields(filter)).unwrap().matches(&acl)
    };
    assert!(matches("principal=alice&name=orders", "principal=*&name=*"));
    assert!(matches("principal=User:alice&name=orders", "principal=alice&name=ord&pattern=PREFIXED"));
    assert!(!matches("name=orders", "principal=alice&name=ord"));
    assert!(!matches("principal=alice", "principal=alice2&name=orders"));
    assert!(!matches("resource=GROUP", "principal=alice&name=orders"));
}
