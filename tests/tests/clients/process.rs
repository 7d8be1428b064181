//! Tests the broker process: startup messages, startup errors, exit codes and shutdown.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;
use tidemark_tests::{Broker, binary, directory, kcat, run};

#[test]
fn startup_logs_address_and_data_directory() {
    let Some(mut broker) = Broker::start_own(&[]) else { return };
    broker.stop();
    let printed = broker.output();
    assert!(printed.contains(&broker.address()), "{printed}");
    assert!(printed.contains(&broker.data().display().to_string()), "{printed}");
}

#[test]
fn port_in_use_is_reported_with_exit_code() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let elsewhere = format!("log.dirs={}", broker.scratch().join("elsewhere").display());
    let (status, printed) = broker.run_second_process(&[&elsewhere]);
    assert_eq!(status.code(), Some(3), "{printed}");
    assert!(printed.contains(&broker.port().to_string()), "{printed}");
}

#[test]
fn locked_directory_is_reported_with_exit_code() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let (status, printed) = broker.run_second_process(&["listeners=PLAINTEXT://127.0.0.1:0"]);
    assert_eq!(status.code(), Some(4), "{printed}");
    assert!(printed.contains(&broker.data().display().to_string()), "{printed}");
}

#[test]
fn removed_partition_directory_is_reported_with_the_recovery_procedure() {
    let Some(mut broker) = Broker::start_own(&[]) else { return };
    let Some(mut produce) = kcat(&broker.address(), &["-P", "-t", "removed", "-p", "0"]) else { return };
    run(&mut produce, b"record\n").expect("kcat");
    broker.stop();
    std::fs::remove_dir_all(broker.data().join("removed-0")).expect("removing the partition");
    let (status, printed) = broker.run_second_process(&[]);
    assert!(!status.success(), "{printed}");
    assert!(printed.contains("section Corrupt logs of docs/operate/recovery.md"), "{printed}");
}

#[test]
fn invalid_setting_is_reported_with_exit_code() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let (status, printed) = broker.run_second_process(&["num.partitions=several"]);
    assert_eq!(status.code(), Some(2), "{printed}");
    assert!(printed.contains("num.partitions"), "{printed}");
}

/// The client only sees its connection close and reconnects immediately, so the log must not repeat the
/// message.
#[test]
fn tls_client_or_malformed_request_is_logged_once() {
    // The start of a TLS handshake, and a SaslHandshake (17) version 0 request without a body.
    let sasl = [0, 0, 0, 10, 0, 17, 0, 0, 0, 0, 0, 1, 0xff, 0xff];
    for (prefix, message) in
        [(&[0x16, 3, 1, 1][..], "looks like a TLS handshake"), (&sasl[..], "malformed request")]
    {
        let Some(broker) = Broker::start_own(&[]) else { return };
        for _ in 0..3 {
            let mut stream =
                TcpStream::connect(("127.0.0.1", broker.port())).expect("connecting to the broker");
            stream.set_read_timeout(Some(Duration::from_secs(10))).expect("a nonzero timeout");
            stream.write_all(prefix).expect("writing to the broker");
            assert_eq!(stream.read(&mut [0]).expect("the broker closes the connection"), 0);
        }
        let printed = broker.output();
        assert_eq!(printed.matches(message).count(), 1, "{printed}");
    }
}

/// Only a file whose name ends in `.properties` is accepted as a positional argument.
#[test]
fn positional_config_file_suggests_config_flag() {
    if tidemark_tests::Broker::skips_own() {
        return;
    }
    let dir = directory();
    let file = dir.path().join("server.conf");
    std::fs::write(&file, "num.partitions=4\n").expect("writing the config file");
    let output = run(Command::new(binary()).arg(&file), b"");
    assert!(!output.success && output.stderr.contains("--config"), "{}", output.stderr);
}

#[test]
fn mistyped_log_level_is_reported() {
    if tidemark_tests::Broker::skips_own() {
        return;
    }
    let output = run(Command::new(binary()).arg("random-uuid").env("TIDEMARK_LOG", "debgu"), b"");
    assert!(output.success && output.stderr.contains("debgu"), "{}", output.stderr);
}

#[test]
fn acknowledged_records_survive_stop_and_kill() {
    if kcat("", &[]).is_none() {
        return;
    }
    let Some(mut broker) = Broker::start_own(&[]) else { return };
    let address = broker.address();
    let kcat = |arguments: &[&str], input: &[u8]| {
        run(&mut kcat(&address, arguments).expect("checked earlier"), input).expect("kcat").text()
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
