//! Tests of which responses of a controller allow a start.

use super::*;
use protocol::messages::describe_configs::DescribeConfigsResourceResult;

/// Whether a topic still prevents a start after a controller has responded with `code` and `value`.
fn remains(code: ErrorCode, value: Option<&str>) -> bool {
    let mut found = UnsupportedConfigs { tiered_topics: vec!["a".to_owned()] };
    let result = |resource: DescribeConfigsResource| {
        let config = |name| DescribeConfigsResourceResult {
            name,
            value: value.map(str::to_owned),
            ..Default::default()
        };
        DescribeConfigsResult {
            error_code: code as i16,
            error_message: None,
            resource_type: resource.resource_type,
            resource_name: resource.resource_name,
            configs: resource.configuration_keys.into_iter().flatten().map(config).collect(),
        }
    };
    let results = found.request().resources.into_iter().map(result).collect();
    found.apply(&DescribeConfigsResponse { results, ..Default::default() });
    !found.is_empty()
}

#[test]
fn resource_prevents_a_start_until_a_controller_reports_it_without_the_config() {
    for (code, value, expected) in [
        (ErrorCode::None, Some("true"), true),
        (ErrorCode::None, Some("false"), false),
        (ErrorCode::None, Some(""), false),
        (ErrorCode::None, None, false),
        (ErrorCode::UnknownTopicOrPartition, None, false),
        (ErrorCode::TopicAuthorizationFailed, None, false),
        (ErrorCode::UnknownServerError, None, true),
    ] {
        assert_eq!(remains(code, value), expected, "{code:?} {value:?}");
    }
}
