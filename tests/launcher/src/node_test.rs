//! Tests of a node, with shell scripts in place of the servers.

use super::*;

#[test]
fn each_program_gets_its_settings_after_the_wrapper() {
    let dir = tempfile::tempdir().unwrap();
    let (data, file) = (dir.path().join("node-1"), dir.path().join("node-1.properties"));
    let line = |program| {
        let mut node = Node::new(program, data.clone(), 1, vec!["a=b".to_owned()]);
        node.wrapper = vec!["nice".to_owned()];
        words(&node.command().unwrap()).join(" ")
    };
    let (dirs, path) = (format!("log.dirs={}", data.display()), file.display());
    assert_eq!(line(Program::Tidemark("bin".into())), format!("nice bin --set {dirs} --set a=b"));
    assert!(!file.exists());
    assert_eq!(line(Program::TidemarkWithFile("bin".into())), format!("nice bin {path}"));
    assert_eq!(line(Program::Kafka(vec!["java".into()])), format!("nice java kafka.Kafka {path}"));
    assert_eq!(std::fs::read_to_string(&file).unwrap(), format!("{dirs}\na=b\n"));
}

#[test]
fn only_an_exit_of_a_node_that_is_up_fails_the_check() {
    let dir = tempfile::tempdir().unwrap();
    let program = Program::Kafka(["sh", "-c", "exec sleep 600"].map(String::from).into());
    let mut node = Node::new(program, dir.path().join("data"), 1, Vec::new());
    node.temporary.push(dir.path().to_owned());
    node.start().and_then(|()| node.kill()).and_then(|()| node.check()).unwrap();
    node.start().and_then(|()| node.signal(Signal::KILL)).unwrap();
    assert!(node.wait_until(|| false).unwrap_err().0.contains("exited unexpectedly"));
    assert!(node.check().is_err() && node.is_up());
    drop(node);
    assert!(!dir.path().exists());
}
