//! The reasons of a registry's compatibility check, for a person.

/// One sentence for each fault in `messages`, which have the format of Confluent's registry. It leaves out
/// the text of the old schema and the settings of the check.
pub fn readable_faults(messages: &[String]) -> Vec<String> {
    let version = messages.iter().find_map(|it| it.strip_prefix("{oldSchemaVersion: ")?.strip_suffix('}'));
    let compared = version.map(|version| format!("Against version {version}: ")).unwrap_or_default();
    let sentence = |message: &String| match message.split_once(", description:'") {
        Some((_, rest)) if message.starts_with("{errorType:") => {
            let description = rest.split("', additionalInfo:").next()?.trim_end_matches("'}");
            Some(format!("{compared}{description}."))
        }
        _ => (!message.starts_with('{')).then(|| format!("{compared}{message}.")),
    };
    messages.iter().filter_map(sentence).collect()
}
