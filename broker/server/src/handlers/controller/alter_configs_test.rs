//! Tests for converting an AlterConfigs request.

use super::*;

#[test]
fn request_replaces_all_configs_of_the_resource() {
    let config = AlterableConfig { name: "retention.ms".to_owned(), value: None };
    let resource =
        AlterConfigsResource { resource_type: 2, resource_name: "a".to_owned(), configs: vec![config] };
    let requested =
        controller_request(AlterConfigsRequest { resources: vec![resource], validate_only: true });
    assert!(requested.replaces && requested.validate_only);
    let AlteredResource { kind, name, configs } = &requested.resources[0];
    assert_eq!((*kind, name.as_str(), configs[0].operation, &configs[0].value), (2, "a", 0, &None));
}
