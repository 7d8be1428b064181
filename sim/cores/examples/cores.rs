//! Runs seeds of the cores' simulators, and prints their failures and speeds: `cores FROM TO [NAME]...`.

#![expect(clippy::disallowed_methods, reason = "this program measures real time")]

use std::process::ExitCode;
use std::time::Instant;
use tidemark_sim_cores::{NAMES, run};

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let seed = |at: usize| arguments.get(at).and_then(|it| it.parse().ok()).expect("cores FROM TO [NAME]...");
    let seeds = seed(0)..seed(1);
    let names: Vec<&str> = arguments[2..].iter().map(String::as_str).collect();
    let mut code = ExitCode::SUCCESS;
    for name in if names.is_empty() { NAMES } else { &names } {
        let (start, mut operations) = (Instant::now(), 0);
        for seed in seeds.clone() {
            let result = run(name, seed);
            operations += result.operations;
            if let Some(failure) = result.failure {
                println!("{name}, seed {seed}: {failure}");
                code = ExitCode::FAILURE;
                break;
            }
        }
        println!("{name}: {:.0} operations per second", operations as f64 / start.elapsed().as_secs_f64());
    }
    code
}
