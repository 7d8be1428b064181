//! Tests that merged lines are in time order and have unique operation numbers.

use super::*;

fn merged(files: &[&str]) -> Result<Vec<String>, String> {
    let directory = tempfile::tempdir().expect("a directory");
    let write = |(at, text): (usize, &&str)| {
        let path = directory.path().join(at.to_string());
        std::fs::write(&path, text).expect("a file");
        path
    };
    let from: Vec<PathBuf> = files.iter().enumerate().map(write).collect();
    let to = directory.path().join("merged");
    let mut observed = 0;
    merge(&from, &to, |_| observed += 1)?;
    let lines: Vec<String> = std::fs::read_to_string(&to).expect("it").lines().map(str::to_string).collect();
    assert_eq!(lines.len(), observed);
    Ok(lines)
}

#[test]
fn merge_sorts_lines_and_renumbers_operations() {
    let one = r#"{"t":1,"client":"p1","op":1,"is":"invoke","call":{"produce":{"values":["1/0"]}}}
{"t":5,"client":"p1","op":1,"is":"ok","reply":{"produced":{"base":120}}}
"#;
    let two = r#"{"t":2,"client":"w1","op":1,"is":"invoke","call":"metadata"}
{"t":5,"client":"w1","op":1,"is":"info","error":"gone"}
"#;
    let notes = r#"{"t":3,"client":"nemesis","is":"note","note":{"killed":{"broker":1}}}
"#;
    assert_eq!(
        merged(&[one, two, notes, ""]).expect("they are sorted"),
        [
            r#"{"t":1,"client":"p1","op":4,"is":"invoke","call":{"produce":{"values":["1/0"]}}}"#,
            r#"{"t":2,"client":"w1","op":5,"is":"invoke","call":"metadata"}"#,
            r#"{"t":3,"client":"nemesis","op":0,"is":"note","note":{"killed":{"broker":1}}}"#,
            r#"{"t":5,"client":"p1","op":4,"is":"ok","reply":{"produced":{"base":120}}}"#,
            r#"{"t":5,"client":"w1","op":5,"is":"info","error":"gone"}"#,
        ]
    );
}

#[test]
fn unsorted_or_malformed_history_is_rejected() {
    let backwards = "{\"t\":2,\"client\":\"a\",\"is\":\"ok\"}\n{\"t\":1,\"client\":\"a\",\"is\":\"ok\"}\n";
    assert!(merged(&[backwards]).is_err_and(|why| why.contains("line 2")));
    let malformed = "{\"t\":2,\"client\":\"a\",\"is\":\"ok\"}\n{\"t\":\n";
    assert!(merged(&[malformed]).is_err_and(|why| why.contains("line 2")));
}

#[test]
fn partial_last_line_is_ignored() {
    let torn = "{\"t\":2,\"client\":\"a\",\"is\":\"ok\"}\n{\"t\":";
    assert_eq!(merged(&[torn]).map(|lines| lines.len()), Ok(1));
}
