//! Tests the reader and the writer of plan files.

use super::*;

#[test]
fn written_plans_and_kafkas_are_read() {
    let plan =
        Assignment::from([(TopicPartition::new("a", 0), vec![2, 1]), (TopicPartition::new("b", 7), vec![3])]);
    let mut plan = Plan::from(plan);
    assert_eq!(parse(&format(&plan)), Ok(plan.clone()));
    assert_eq!(parse(&format(&Plan::default())), Ok(Plan::default()));
    let kafkas = r#"{"version":1,"partitions":[{"topic":"b","partition":7,"replicas":[3],"log_dirs":["any"]},
        {"topic":"a","partition":0,"replicas":[2,1],"log_dirs":["any","any"]}]}"#;
    assert_eq!(parse(kafkas), Ok(plan.clone()));
    plan.directories.insert((TopicPartition::new("a", 0), 1), "/data".to_owned());
    assert_eq!(parse(&kafkas.replace(r#""any","any""#, r#""any","/data""#)), Ok(plan.clone()));
    assert_eq!(parse(&format(&plan)), Ok(plan));
}

#[test]
fn error_names_the_problem_of_an_invalid_plan() {
    let entry = |rest: &str| format!(r#"{{"topic":"a","partition":0,{rest}}}"#);
    let plan = |entries: &str| format!(r#"{{"partitions":[{entries}]}}"#);
    for (text, expected) in [
        (" \n".to_owned(), "it is empty"),
        (r#"{"version":2,"partitions":[]}"#.to_owned(), "version 2"),
        (r#"{"version":1,"topics":[{"topic":"a"}]}"#.to_owned(), "missing field `partitions`"),
        (plan(&entry(r#""replicas":[]"#)), "a-0 has no replicas"),
        (plan(&entry(r#""replicas":[1,1]"#)), "a-0 has the same broker twice"),
        (plan(&entry(r#""replicas":[-1]"#)), "a-0 has a negative"),
        (plan(&entry(r#""replicas":[1,2],"log_dirs":["/data"]"#)), "for each replica"),
        (plan(&entry(r#""replicas":[1],"log_dirs":["data"]"#)), "neither an absolute path"),
        (plan(&vec![entry(r#""replicas":[1]"#); 2].join(",")), "a-0 is listed twice"),
        (format!("# moves\n{}", plan("")), "invalid JSON: expected value at line 1 column 1, near: # moves"),
        (plan("") + &plan(""), "trailing characters at line 1"),
    ] {
        let error = parse(&text).unwrap_err();
        assert!(error.contains(expected), "{text}: {error}");
    }
}
