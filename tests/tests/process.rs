//! Tests the broker process: startup messages, startup errors, exit codes and shutdown.

// Starts and stops processes.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;
use tidemark_tests::{Broker, binary, directory, kcat, run};

#[test]
fn says_where_it_listens_and_stores() {
    let Some(mut broker) = Broker::start_own(&[]) else { return };
    broker.stop();
    let printed = broker.output();
    assert!(printed.contains(&broker.address()), "{printed}");
    assert!(printed.contains(&broker.data().display().to_string()), "{printed}");
}

#[test]
fn a_taken_port_is_told_by_message_and_exit_code() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let elsewhere = format!("log.dirs={}", broker.scratch().join("elsewhere").display());
    let (status, printed) = broker.run_second_process(&[&elsewhere]);
    assert_eq!(status.code(), Some(3), "{printed}");
    assert!(printed.contains(&broker.port().to_string()), "{printed}");
}

#[test]
fn a_taken_directory_is_told_by_message_and_exit_code() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let (status, printed) = broker.run_second_process(&["listeners=PLAINTEXT://127.0.0.1:0"]);
    assert_eq!(status.code(), Some(4), "{printed}");
    assert!(printed.contains(&broker.data().display().to_string()), "{printed}");
}

#[test]
fn a_setting_that_makes_no_sense_is_told_by_message_and_exit_code() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let (status, printed) = broker.run_second_process(&["num.partitions=several"]);
    assert_eq!(status.code(), Some(2), "{printed}");
    assert!(printed.contains("num.partitions"), "{printed}");
}

/// The client only sees its connection close and reconnects immediately, so the log must not repeat the
/// message.
#[test]
fn a_client_that_wants_security_is_told_of_once() {
    // The start of a TLS handshake, and the header of a SaslHandshake (17) version 0 request.
    let sasl = [0, 0, 0, 10, 0, 17, 0, 0, 0, 0, 0, 1, 0xff, 0xff];
    for (prefix, message) in [(&[0x16, 3, 1, 1][..], "begins as TLS does"), (&sasl[..], "SaslHandshake")] {
        let Some(broker) = Broker::start_own(&[]) else { return };
        for _ in 0..3 {
            let mut stream = TcpStream::connect(("127.0.0.1", broker.port())).expect("it listens");
            stream.set_read_timeout(Some(Duration::from_secs(10))).expect("a time above zero");
            stream.write_all(prefix).expect("it reads");
            assert_eq!(stream.read(&mut [0]).expect("it closes the connection"), 0);
        }
        let printed = broker.output();
        assert_eq!(printed.matches(message).count(), 1, "{printed}");
    }
}

/// Kafka's start script takes the file as a positional argument.
#[test]
fn a_file_of_settings_in_the_place_of_a_command_is_told_with_what_to_do() {
    if std::env::var_os("TIDEMARK_PEER").is_some() {
        return;
    }
    let dir = directory();
    let file = dir.path().join("server.properties");
    std::fs::write(&file, "num.partitions=4\n").expect("a file of settings");
    let output = run(Command::new(binary()).arg(&file), b"");
    assert!(!output.success && output.stderr.contains("--config"), "{}", output.stderr);
}

#[test]
fn a_mistyped_level_of_the_log_is_told() {
    if std::env::var_os("TIDEMARK_PEER").is_some() {
        return;
    }
    let output = run(Command::new(binary()).arg("random-uuid").env("TIDEMARK_LOG", "debgu"), b"");
    assert!(output.success && output.stderr.contains("debgu"), "{}", output.stderr);
}

#[test]
fn what_was_acknowledged_is_there_after_a_stop_and_after_a_kill() {
    if kcat("", &[]).is_none() {
        return;
    }
    let Some(mut broker) = Broker::start_own(&[]) else { return };
    let address = broker.address();
    let kcat = |arguments: &[&str], input: &[u8]| {
        run(&mut kcat(&address, arguments).expect("looked for before"), input).expect("kcat").text()
    };
    let mut expected = String::new();
    for round in 0..6 {
        let line = format!("round {round}\n");
        kcat(&["-P", "-t", "kept", "-p", "0"], line.as_bytes());
        expected.push_str(&line);
        if round % 2 == 0 {
            broker.kill()
        } else {
            broker.stop()
        }
        broker.restart();
        assert_eq!(kcat(&["-C", "-t", "kept", "-p", "0", "-e", "-q"], b""), expected);
    }
}
