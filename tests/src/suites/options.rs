//! Parses the command line.

use crate::suite::Suite;

/// The suites to run and the run options.
pub(crate) struct Options {
    /// The named suites, or all of them if none is named.
    pub(crate) suites: Vec<&'static Suite>,
    /// Runs only the cases whose name contains this text, without saving results.
    pub(crate) only: Option<String>,
    /// The required number of runs on Apache Kafka.
    pub(crate) rounds: u32,
    /// Whether to discard the saved Apache Kafka results.
    pub(crate) discard_saved: bool,
    /// The commit of the binary under test.
    pub(crate) commit: String,
}

impl Options {
    /// Parses the arguments after the program name. An error includes the correct usage.
    pub(crate) fn read(arguments: &[String], known: &'static [Suite]) -> Result<Options, String> {
        let mut options = Options {
            suites: Vec::new(),
            only: None,
            rounds: 3,
            discard_saved: false,
            commit: "?".to_string(),
        };
        let mut words = arguments.iter();
        while let Some(word) = words.next() {
            let mut value = || words.next().cloned().ok_or_else(|| format!("{word} requires a value"));
            match word.as_str() {
                "--only" => options.only = Some(value()?),
                "--rounds" => options.rounds = value()?.parse().map_err(|_| "--rounds requires a number")?,
                "--commit" => options.commit = value()?,
                "--anew" => options.discard_saved = true,
                name => {
                    let suite = known.iter().find(|suite| suite.name == name);
                    options.suites.push(suite.ok_or_else(|| usage(name, known))?);
                }
            }
        }
        if options.suites.is_empty() {
            options.suites = known.iter().collect();
        }
        Ok(options)
    }
}

fn usage(wrong: &str, known: &[Suite]) -> String {
    let names: Vec<&str> = known.iter().map(|suite| suite.name).collect();
    format!(
        "unknown suite {wrong:?}\n\nusage: cargo xtask conformance suites [SUITE…] [--rounds N] \
         [--anew] [--only TEXT]\n\nsuites: {}\n--rounds: number of runs on Apache Kafka (default \
         3)\n--anew: discard the saved Apache Kafka results\n--only: run the cases whose name contains \
         TEXT once on each broker, without saving results",
        names.join(" ")
    )
}
