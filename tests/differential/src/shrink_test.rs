//! Tests the shrinker on a difference that needs one earlier request and one field.

use super::*;
use serde_json::json;

#[test]
fn only_the_cause_of_the_difference_remains() {
    let noise = || Step::new("Metadata", json!({"Topics": [{"Name": "~b"}]}));
    let create = Step::new("CreateTopics", json!({"Topics": [{"Name": "~a", "NumPartitions": 2}]}));
    let configs = json!([{"Name": "a", "Value": "1"}, {"Name": "b", "Value": "2", "ConfigOperation": 2}]);
    let last = Step {
        version: Some(0),
        ..Step::new("AlterConfigs", json!({"Configs": configs, "ValidateOnly": true}))
    };
    let steps = vec![noise(), noise(), noise(), create, noise(), noise(), last];
    let differs = |steps: &[Step]| {
        let operations = crate::case::find_all(&steps[steps.len() - 1].body, "ConfigOperation");
        Ok(steps.iter().any(|step| step.api == "CreateTopics") && !operations.is_empty())
    };
    let lines: Vec<String> = shrink(steps, differs).unwrap().iter().map(Step::to_line).collect();
    assert_eq!(
        lines,
        [
            r#"{"api":"CreateTopics","body":{}}"#,
            r#"{"api":"AlterConfigs","body":{"Configs":[{"ConfigOperation":2,"Name":"b","Value":"2"}],"ValidateOnly":true}}"#,
        ]
    );
}
