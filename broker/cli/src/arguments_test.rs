//! Tests that the commands shown in the docs and in `--help` parse.

use super::*;
use crate::commands::produce::{Acknowledgements, Codec};

/// Extracts the `tidemark` commands from the indented code lines of `text`. In a paragraph with a prompt, the
/// other lines are output.
fn commands(text: &str) -> Vec<Vec<&str>> {
    let typed = text.split("\n\n").flat_map(|paragraph| {
        let code = paragraph.lines().filter(|line| line.starts_with("  ")).map(str::trim_start);
        let prompt = if code.clone().any(|line| line.starts_with("$ ")) { "$ " } else { "" };
        // Two spaces separate a command from its description.
        code.filter_map(move |line| line.strip_prefix(prompt)?.split("  ").next())
    });
    typed.flat_map(|line| line.split(['|', ';', '<', '>', '&'])).filter_map(command).collect()
}

/// The words from `tidemark` on, if it is the program being run. The system user has the same name.
fn command(typed: &str) -> Option<Vec<&str>> {
    // A quoted word may have spaces.
    let parts = typed.split('\'').enumerate();
    let words =
        parts.flat_map(|(at, part)| if at % 2 == 1 { vec![part] } else { part.split_whitespace().collect() });
    let words: Vec<&str> = words.collect();
    let follows = |at: usize| at == 0 || ["until", "tidemark"].contains(&words[at - 1]);
    let at = (0..words.len()).find(|at| words[*at] == "tidemark" && follows(*at))?;
    Some(words[at..].to_vec())
}

#[test]
fn documented_commands_parse() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let files =
        ["", "docs", "docs/use", "docs/operate"].map(|it| std::fs::read_dir(root.join(it)).expect(it));
    let files = files.into_iter().flatten().map(|entry| entry.unwrap().path());
    let pages = files.filter(|path| path.extension().is_some_and(|it| it == "md"));
    let text = Vec::from_iter(pages.map(|path| std::fs::read_to_string(path).unwrap())).join("\n");
    let text = text.split("\\\n").map(str::trim_start).collect::<String>();
    // A shell expands these.
    let text = text.replace("$VOTERS", "1@node1:9093:WM4GIgY_Sd61QYKi7JQP6w");
    let text = text.replace("$id", "1").replace("$(cat ", "");
    let documented = [commands(EXAMPLES), commands(&text)].concat();
    assert!(documented.len() > 200, "{documented:?}");
    let errors = documented.into_iter().filter_map(|words| {
        let error = Arguments::from_words(&words).err().filter(clap::Error::use_stderr)?;
        Some(format!("{}\n{error}", words.join(" ")))
    });
    let errors = Vec::from_iter(errors).join("\n");
    assert!(errors.is_empty(), "{errors}");
}

#[test]
fn kafka_tool_options_get_a_hint_with_the_equivalent() {
    for (typed, expected) in [
        ("consume --topic tide --from-beginning", "tidemark consume orders"),
        ("topics --create --topic tide", "tidemark topics create orders"),
        ("-X brokers=a:1 topics", "follows a client command"),
        ("consume tide --property print.key=true", "--print-key"),
    ] {
        let read = Arguments::from_words(["tidemark"].into_iter().chain(typed.split(' ')));
        let hint = kafka_option_hint(&read.expect_err(typed)).expect(typed);
        assert!(hint.contains(expected), "{typed}: {hint}");
    }
    let error = Arguments::from_words(["tidemark", "--tpoic"]).expect_err("no such option");
    assert_eq!(kafka_option_hint(&error), None);
}

#[test]
fn kafka_tool_option_aliases_are_accepted() {
    let read = |typed: &str| Arguments::from_words(typed.split(' ')).expect(typed);
    let set = read("tidemark --override num.partitions=4 --set log.dirs=data").set;
    let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    assert_eq!(set, [pair("num.partitions", "4"), pair("log.dirs", "data")]);
    let typed = "tidemark produce tide --request-required-acks -1 --compression-codec lz4";
    let Some(Command::Produce(options)) = read(typed).command else { panic!("{typed}") };
    assert_eq!((options.acks, options.compression_type), (Acknowledgements::All, Codec::Lz4));
}

fn parsed(typed: &str) -> Result<Arguments, clap::Error> {
    Arguments::from_words(typed.split(' '))
}

#[test]
fn definition_is_consistent() {
    command_line().debug_assert();
}

#[test]
fn node_takes_a_properties_file_without_an_option() {
    let arguments = parsed("tidemark config/server.properties --override node.id=2").unwrap();
    assert_eq!(arguments.config.as_deref(), Some(Path::new("config/server.properties")));
    assert!(arguments.command.is_none() && arguments.set.len() == 1);
    let error = parsed("tidemark topics server.properties").unwrap_err();
    assert_eq!(unknown_command(&error), Some("server.properties"));
}

#[test]
fn mistyped_commands_and_options_get_a_suggestion() {
    for (typed, expected) in [
        ("tidemark cosume", "'consume'"),
        ("tidemark topics craete", "'create'"),
        ("tidemark consume tide --from-begining", "'--from-beginning'"),
    ] {
        let message = parsed(typed).unwrap_err().to_string();
        assert!(message.contains("similar") && message.contains(expected), "{message}");
    }
}

#[test]
fn settings_options_work_before_and_after_their_subcommands() {
    let arguments = parsed("tidemark --set a=1 format -c file --settings-from-env --set b=2").unwrap();
    assert!(arguments.settings_from_env && arguments.config.is_some() && arguments.set.len() == 2);
    let arguments = parsed("tidemark topics --set a=1 create tide --config b=2 --set c=3").unwrap();
    assert!(arguments.config.is_none() && arguments.set.len() == 3);
}

#[test]
fn help_of_a_client_command_omits_the_options_of_a_node() {
    for command in ["produce", "consume", "status", "topics", "topics list", "users create", "random-uuid"] {
        let help = parsed(&format!("tidemark {command} --help")).unwrap_err().to_string();
        assert!(help.contains("Usage:"), "{help}");
        assert!(!["--set <", "--config <", "--settings-from-env"].iter().any(|o| help.contains(o)), "{help}");
    }
    assert!(!parsed("tidemark local --help").unwrap_err().to_string().contains("--settings-from-env"));
}

#[test]
fn spellings_of_rpk_are_the_same_commands() {
    for (rpk, own) in [
        ("topic create a b --replicas 1 -c a=1", "topics create a b -r 1 --set a=1"),
        ("topic produce a --brokers a:1", "produce a -b a:1"),
        ("topic consume a -n 1", "consume a -n 1"),
        ("group describe a", "groups describe a"),
        ("cluster info", "cluster brokers"),
        ("profile print", "profiles show"),
    ] {
        let [rpk, own] =
            [rpk, own].map(|typed| format!("{:?}", parsed(&format!("tidemark {typed}")).unwrap()));
        assert_eq!(rpk, own);
    }
    let hint = rpk_command_hint(&parsed("tidemark group seek a --to start").unwrap_err());
    assert!(hint.unwrap().contains("groups reset"));
}

#[test]
fn properties_before_and_after_a_subcommand_are_all_kept() {
    assert_eq!(
        parsed("tidemark topics -X a=1 list -X b=2 -X c=3").unwrap().properties,
        ["a=1", "b=2", "c=3"]
    );
    assert_eq!(parsed("tidemark profiles create a -X a=1").unwrap().properties, ["a=1"]);
    assert!(parsed("tidemark profiles use a -X a=1").is_err());
}
