//! Tests of which responses of a controller allow a start.

use super::*;
use protocol::messages::describe_configs::DescribeConfigsResourceResult;

/// Whether a topic and a group still prevent a start after a controller has responded with `code` and `value`
/// for both.
fn remain(code: ErrorCode, value: Option<&str>, includes_groups: bool) -> (bool, bool) {
    let mut found =
        UnsupportedConfigs { tiered_topics: vec!["a".to_owned()], dead_letter_groups: vec!["a".to_owned()] };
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
    let results = found.request(includes_groups).resources.into_iter().map(result).collect();
    found.apply(&DescribeConfigsResponse { results, ..Default::default() });
    (!found.tiered_topics.is_empty(), !found.dead_letter_groups.is_empty())
}

#[test]
fn resource_prevents_a_start_until_a_controller_reports_it_without_the_config() {
    for (code, value, expected) in [
        (ErrorCode::None, Some("true"), (true, true)),
        (ErrorCode::None, Some("false"), (false, true)),
        (ErrorCode::None, Some(""), (false, false)),
        (ErrorCode::None, None, (false, false)),
        (ErrorCode::UnknownTopicOrPartition, None, (false, true)),
        (ErrorCode::TopicAuthorizationFailed, None, (false, true)),
        (ErrorCode::UnknownServerError, None, (true, true)),
    ] {
        assert_eq!(remain(code, value, true), expected, "{code:?} {value:?}");
    }
    assert_eq!(remain(ErrorCode::None, None, false), (false, true));
}
