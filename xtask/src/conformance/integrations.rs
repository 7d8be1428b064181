//! `cargo xtask conformance integrations [EXAMPLE…]`: runs the examples in `examples`, each of which checks
//! its result. An example builds the release binary, unless `TIDEMARK_BIN` names a binary.

use crate::{Outcome, cargo};

const EXAMPLES: &[&str] = &["pipeline", "connect", "streams", "spark", "flink", "storm", "hdfs"];

pub(super) fn run(args: &[String]) -> Outcome {
    if let Some(unknown) = args.iter().find(|name| !EXAMPLES.contains(&name.as_str())) {
        return Err(format!("unknown example {unknown}; the examples are {}", EXAMPLES.join(", ")));
    }
    let (mut passed, mut failed) = (0, Vec::new());
    for name in EXAMPLES.iter().filter(|name| args.is_empty() || args.iter().any(|arg| arg == *name)) {
        println!("{name}");
        let status = cargo::caller("python3").arg("-u").arg(format!("examples/{name}.py")).status();
        if status.map_err(|why| format!("cannot run python3: {why}; install Python 3"))?.success() {
            passed += 1;
        } else {
            failed.push(*name);
        }
    }
    println!("{passed} passed, {} failed", failed.len());
    if failed.is_empty() { Ok(()) } else { Err(format!("these examples failed: {}", failed.join(", "))) }
}
