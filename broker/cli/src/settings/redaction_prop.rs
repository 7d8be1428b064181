//! Property: no message shows a secret, however the lines around it are broken.

use crate::settings::tests::loaded;
use model::config::{Scope, table};
use proptest::prelude::*;
use proptest::sample::select;

/// Files in which `NAME` stands for any broker config and `SECRET` for a secret.
const MISTAKES: [&str; 14] = [
    "ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nSECRET\nSECRET==\n-----END PRIVATE KEY-----",
    "sasl.jaas.config=Module required\n  password=\"SECRET\"\n  user_SECRET=\"SECRET\";",
    "ssl.key.password=\nSECRET",
    "ssl.key.passwordSECRET",
    "SECRET=1\nSECRET=2",
    "SECRET words after it",
    "NAME=\\\nSECRET",
    "NAME=PLAIN,\\\n  SECRET",
    "NAME=1\\\nssl.key.password=SECRET",
    "NAME=1 \\\nplugin.token: SECRET",
    "NAME=1 ssl.key.password=SECRET",
    "NAME=1 # was SECRET",
    "ssl.key.password=a${SECRET:SECRET}",
    "config.providers=env\nconfig.providers.env.class=a \\\nSECRET",
];

/// Nodes without and with the features whose checks quote values.
const NODES: [&str; 2] = [
    "",
    "listeners=SASL_SSL://:1\nsasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN\n\
     authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n",
];

proptest! {
    #[test]
    fn no_message_shows_a_secret_in_a_broken_file(
        node in select(&NODES[..]),
        mistake in select(&MISTAKES[..]),
        entry in select(table(Scope::Broker)),
        secret in "[a-z]{2}[.]?zq[A-Za-z0-9+/]{8,20}",
        line_end in select(&["\n", "\r\n", "\r"][..]),
    ) {
        let text = format!("{node}{}", mistake.replace("NAME", entry.name).replace("SECRET", &secret));
        let messages = match loaded(&text.replace('\n', line_end), false, &[], &[]) {
            Ok(loaded) => format!("{} {:?}", loaded.startup_message(), loaded.warnings),
            Err(error) => error,
        };
        let rest = &secret[secret.find("zq").unwrap()..];
        prop_assert!(!messages.to_lowercase().contains(&rest.to_lowercase()), "{text}\n{messages}");
    }
}
