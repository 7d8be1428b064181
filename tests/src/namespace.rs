//! Runs a test again in its own network namespace, where it can use fixed ports.

use crate::broker::binary;
use crate::tools::{missing, run};
use std::path::Path;
use std::process::Command;

/// The namespaces. When the test ends, the kernel kills every process that is left in its PID namespace.
const UNSHARE: [&str; 5] = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc"];

/// The script that starts loopback, the only interface, and then its arguments.
const WITH_LOOPBACK: &str = r#"PATH=$PATH:/usr/sbin:/sbin ip link set lo up && exec "$@""#;

/// Runs the calling test again in new namespaces, with `variable` set to `value`, and asserts that it passes.
/// Reports the test as skipped if this user cannot create namespaces.
pub fn rerun_in_own_network(variable: &str, value: &Path) {
    let unshare = |prefix: &[&str]| {
        let mut command = Command::new(prefix[0]);
        command.args(&prefix[1..]).args(UNSHARE).args(["sh", "-c", WITH_LOOPBACK, "sh", "env"]);
        command
    };
    let prefixes: [&[&str]; 3] = [&["unshare"], &["unshare", "--map-root-user"], &["sudo", "-n", "unshare"]];
    let works = |prefix: &&[&str]| unshare(prefix).output().is_ok_and(|output| output.status.success());
    let Some(prefix) = prefixes.into_iter().find(works).or_else(|| missing("ip, with network namespaces,"))
    else {
        return;
    };
    let test = std::thread::current().name().expect("the test runner names each thread").to_owned();
    let mut command = unshare(prefix);
    // sudo does not pass the environment on.
    command.arg(format!("PATH={}", std::env::var("PATH").unwrap_or_default()));
    command
        .arg(format!("TIDEMARK_BIN={}", binary().display()))
        .arg(format!("{variable}={}", value.display()));
    command.arg(std::env::current_exe().expect("the path of the test program"));
    let output = run(command.args(["--exact", &test, "--nocapture"]), b"").expect(&test).text();
    assert!(output.contains("1 passed"), "{test} has not run: {output}");
    println!("{output}");
}
