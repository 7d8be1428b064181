//! Tests for converting an IncrementalAlterConfigs request.

use super::*;

#[test]
fn operations_are_preserved_and_other_configs_are_kept() {
    let config = AlterableConfig {
        name: "cleanup.policy".to_owned(),
        config_operation: 2,
        value: Some("compact".to_owned()),
    };
    let resource =
        AlterConfigsResource { resource_type: 4, resource_name: String::new(), configs: vec![config] };
    let requested = controller_request(IncrementalAlterConfigsRequest {
        resources: vec![resource],
        validate_only: false,
    });
    assert!(!requested.replaces && !requested.validate_only);
    let AlteredResource { kind, name, configs } = &requested.resources[0];
    assert_eq!((*kind, name.as_str()), (4, ""));
    assert_eq!((configs[0].operation, configs[0].value.as_deref()), (2, Some("compact")));
}
