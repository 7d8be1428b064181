//! Tests `tidemark profiles`, and the commands that use a profile, with a temporary home directory.

use serde_json::{Value, json};
use std::process::Command;
use tidemark_tests::{Broker, binary, run};

const SASL: [&str; 3] = [
    "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
    "sasl.enabled.mechanisms=PLAIN",
    "listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
     required username=\"alice\" password=\"hunter2\" user_alice=\"hunter2\";",
];

#[test]
fn profile_supplies_brokers_and_a_login_and_never_prints_its_password() {
    let settings = [&SASL[..], &["sasl.mechanism.inter.broker.protocol=PLAIN"]].concat();
    let Some(broker) = Broker::start_own(&settings) else { return };
    let address = broker.address();
    let tidemark = |typed: &str, variables: &[(&str, &str)]| {
        let mut command = Command::new(binary());
        command
            .args(typed.split(' '))
            .env_clear()
            .env("HOME", broker.scratch())
            .envs(variables.iter().copied());
        let output = run(&mut command, b"hunter2\n");
        assert!(!(output.text() + &output.stderr).contains("hunter2"), "{typed}: {output:?}");
        output
    };
    let succeeds = |typed: &str| tidemark(typed, &[]).expect(typed).text();
    let fails = |typed: &str, variables: &[(&str, &str)], expected: &str| {
        let output = tidemark(typed, variables);
        assert!(!output.success && output.stderr.contains(expected), "{typed}: {output:?}");
    };
    let parse = |typed: &str| -> Value { serde_json::from_str(&succeeds(typed)).expect(typed) };

    let login = "-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN -X user=alice";
    let create = format!("profiles create good -b {address} {login} --password-stdin");
    succeeds(&create);
    fails(&create, &[], "add --replace");
    succeeds("profiles create bad --from good -X user=bob");
    succeeds("topics create tide --profile good");
    succeeds("profiles use good");
    assert_eq!(succeeds("topics"), "tide\n");
    fails("topics", &[("TIDEMARK_PROFILE", "bad")], "login failed");
    tidemark("topics --profile good", &[("TIDEMARK_PROFILE", "bad")])
        .expect("the option overrides the variable");
    fails(&format!("topics -b {address}"), &[], "requires a SASL login");
    let password = [("TIDEMARK_CLIENT_SASL_PASSWORD", "hunter2")];
    tidemark(&format!("topics -X brokers={address} {login}"), &password).expect("-X without a profile");

    assert!(succeeds("profiles show").contains("(hidden)"));
    let properties = &parse("profiles show --output json")["properties"];
    assert_eq!([&properties["sasl.username"], &properties["sasl.password"]], [&json!("alice"), &Value::Null]);
    let listed = |name, is_current| json!({"profile": name, "current": is_current, "bootstrap_servers": address, "security_protocol": "SASL_PLAINTEXT"});
    assert_eq!(parse("profiles --output json"), json!([listed("bad", false), listed("good", true)]));
    succeeds("profiles delete good");
    fails("profiles show", &[], "no profile is current");
    fails("topics --profile good", &[], "profile good does not exist");
}
