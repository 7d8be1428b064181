//! Lists the applications, with the simulator's options and the expected result of each.

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Language {
    Python,
    Go,
    Java,
}

#[derive(Clone, Copy)]
pub(super) enum Program {
    /// A Python module, a Go command or a Java class.
    Application(Language, &'static str),
    /// The shell command that runs the tests in a directory of `examples/testing`.
    Tests { directory: &'static str, command: &'static str },
}

#[derive(Clone, Copy)]
pub(super) enum Expected {
    /// It passes without faults, and fails its own check with a seed's faults.
    Fails,
    /// It passes with every seed.
    Passes,
    /// It passes with a cluster that it starts, and with the cluster of `tidemark-sim app`.
    FindsCluster,
}

pub(super) struct Case {
    pub(super) name: String,
    pub(super) program: Program,
    pub(super) args: Vec<&'static str>,
    /// The options of `tidemark-sim app`.
    pub(super) options: Vec<&'static str>,
    pub(super) expected: Expected,
}

const WRITE_ORDERS: &str = "--setup=examples/testing/mistakes/write-orders.sh";
pub(super) const KILL: &str = "--kill";

const MISTAKES: &[(Language, &str, &[&str])] = &[
    (Language::Java, "OffsetsOutsideTransaction", &[WRITE_ORDERS, KILL]),
    (Language::Go, "acks-one", &[]),
    (Language::Python, "commit_before_processing", &[WRITE_ORDERS, KILL]),
    (Language::Go, "ignored-delivery-error", &[]),
    (Language::Java, "StateKeptOnRevocation", &[WRITE_ORDERS]),
    (Language::Python, "retries_without_idempotence", &[]),
    (Language::Go, "auto-commit-with-queue", &[WRITE_ORDERS, KILL]),
    (Language::Python, "side_effect_not_idempotent", &[WRITE_ORDERS, KILL]),
];

const FIXTURES: &[(&str, &str)] = &[
    ("junit", "mvn -q -B test"),
    ("go", "go test -count=1"),
    ("node", "npm ci --no-audit --no-fund && npm test"),
];

const CLIENTS: &[(&str, Program)] = &[
    ("java", Program::Application(Language::Java, "Workloads")),
    ("librdkafka", Program::Application(Language::Python, "workloads")),
    ("franz-go", Program::Application(Language::Go, "workloads")),
];

const WORKLOADS: &[&[&str]] = &[
    &["transactions", "classic"],
    &["transactions", "consumer"],
    &["group", "classic"],
    &["group", "consumer"],
    &["produce"],
];

const WORKLOAD_OPTIONS: &[&str] = &["--invariants", "--strict", "--topic=orders:3", "--topic=invoices:3"];

/// The cases whose name contains one of the filters, or all cases if there is no filter.
pub(super) fn select(filters: &[String]) -> Result<Vec<Case>, String> {
    let mistakes = applications("mistake", &[], Expected::Fails);
    let fixed = applications("fixed", &["--fixed"], Expected::Passes);
    let mut cases: Vec<Case> = mistakes.chain(fixed).chain(workloads()).chain(fixtures()).collect();
    if let Some(filter) = filters.iter().find(|filter| !cases.iter().any(|case| case.name.contains(*filter)))
    {
        let names: Vec<String> = cases.into_iter().map(|case| case.name).collect();
        return Err(format!("no case matches {filter}. The cases are:\n{}", names.join("\n")));
    }
    cases.retain(|case| filters.is_empty() || filters.iter().any(|filter| case.name.contains(filter)));
    Ok(cases)
}

fn applications(prefix: &str, args: &[&'static str], expected: Expected) -> impl Iterator<Item = Case> {
    MISTAKES.iter().map(move |&(language, name, options)| Case {
        name: format!("{prefix}/{name}"),
        program: Program::Application(language, name),
        args: args.to_vec(),
        options: [&["--topic=orders"], options].concat(),
        expected,
    })
}

fn workloads() -> impl Iterator<Item = Case> {
    WORKLOADS.iter().flat_map(|&args| {
        let setup =
            (args != ["produce"]).then_some("--setup=examples/testing/mistakes/write-orders.sh 0 1 2");
        CLIENTS.iter().map(move |&(client, program)| Case {
            name: format!("workload/{client}/{}", args.join("-")),
            program,
            args: args.to_vec(),
            options: WORKLOAD_OPTIONS.iter().copied().chain(setup).collect(),
            expected: Expected::Passes,
        })
    })
}

fn fixtures() -> impl Iterator<Item = Case> {
    FIXTURES.iter().map(|&(directory, command)| Case {
        name: format!("fixture/{directory}"),
        program: Program::Tests { directory, command },
        args: Vec::new(),
        options: Vec::new(),
        expected: Expected::FindsCluster,
    })
}
