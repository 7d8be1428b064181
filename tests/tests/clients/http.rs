//! HTTP on the ports of the real binary: the hand-over from Kafka listeners, the settings, sessions and
//! shutdown. `security.rs` tests it with logins and ACLs.

use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::time::Duration;
use tidemark_tests::{Broker, free_port, run};

const JSON: &str = "Content-Type: application/json";

/// The status and the body of a response. If `body` is not empty, the request is a POST of JSON.
fn curl(port: u16, path: &str, options: &[&str], body: &str) -> (u16, String) {
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--show-error", "--noproxy", "*", "--write-out", "%{http_code}"]).args(options);
    curl.args(["--header", JSON, "--data-binary", "@-"].iter().filter(|_| !body.is_empty()));
    let mut text =
        run(curl.arg(format!("http://127.0.0.1:{port}{path}")), body.as_bytes()).expect("curl").text();
    (text.split_off(text.len() - 3).parse().expect("a status"), text)
}

fn connect(port: u16) -> TcpStream {
    let stream = TcpStream::connect(("127.0.0.1", port)).expect("the broker listens");
    stream.set_read_timeout(Some(Duration::from_secs(30))).expect("a timeout");
    stream
}

/// A Kafka request of version 0, without a client ID.
fn frame(api: u8, body: &[u8]) -> Vec<u8> {
    let length = u32::try_from(10 + body.len()).expect("a short request");
    [&length.to_be_bytes()[..], &[0, api, 0, 0, 0, 0, 0, 1, 0xff, 0xff], body].concat()
}

fn read_frame(stream: &mut TcpStream) -> Vec<u8> {
    let mut length = [0; 4];
    stream.read_exact(&mut length).expect("a response");
    let mut response = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut response).expect("a whole response");
    response
}

#[test]
fn kafka_connection_continues_with_http_and_stays_open() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let mut stream = connect(broker.port());
    let http = "GET /brokers HTTP/1.1\r\nHost: localhost\r\n\r\nGET /ready HTTP/1.1\r\n\r\n";
    stream.write_all(&[&frame(18, b"")[..], http.as_bytes()].concat()).expect("three requests");
    assert_eq!(read_frame(&mut stream)[..6], [0, 0, 0, 1, 0, 0], "the response to ApiVersions comes first");
    let mut text = String::new();
    stream.read_to_string(&mut text).expect("two responses");
    assert_eq!(text.matches("HTTP/1.1 200 OK\r\n").count(), 2, "{text}");
    assert!(text.contains(r#"{"brokers":["#) && text.ends_with("\r\n\r\nready\n"), "{text}");
}

#[test]
fn extra_port_serves_only_http_and_a_setting_adds_names() {
    let (extra, controller) = (free_port(), free_port());
    let Some(broker) = Broker::start_own(&[
        &format!("listeners=PLAINTEXT://127.0.0.1:{{port}},CONTROLLER://127.0.0.1:{controller}"),
        &format!("tidemark.http.listeners=PLAINTEXT://127.0.0.1:{extra}"),
        "tidemark.http.allowed.hosts=kafka.example",
    ]) else {
        return;
    };
    for port in [broker.port(), extra] {
        assert_eq!(curl(port, "/topics", &["--header", "Host: kafka.example"], ""), (200, "[]".to_owned()));
        let (status, text) = curl(port, "/topics", &["--header", "Host: other.example"], "");
        assert!(status == 403 && text.contains("tidemark.http.allowed.hosts"), "{text}");
        assert_eq!(
            curl(port, "/topics/t/records", &["--header", "Origin: http://other.example"], "[1]").0,
            403
        );
    }
    assert_eq!((curl(controller, "/topics", &[], "").0, curl(controller, "/health", &[], "").0), (404, 200));
    let (mut stream, mut text) = (connect(extra), String::new());
    stream.write_all(&[&frame(18, b"")[..], b"\r\n\r\n"].concat()).expect("a request");
    let _ = BufReader::new(stream).read_line(&mut text);
    assert!(text.starts_with("HTTP/1.1 501 "), "{text:?}");
}

#[test]
fn disabled_http_leaves_only_monitoring() {
    let Some(broker) = Broker::start_own(&["tidemark.http.enable=false"]) else { return };
    let statuses = ["/health", "/ready", "/metrics", "/openapi.json", "/topics", "/subjects"]
        .map(|path| curl(broker.port(), path, &[], "").0);
    assert_eq!(statuses, [200, 200, 200, 404, 404, 404]);
}

/// Without a tail cache, the fetch sends ranges of the segment file.
#[test]
fn session_reads_and_writes_without_the_advertised_address() {
    let advertised = TcpListener::bind("127.0.0.1:0").expect("a port");
    let setting =
        format!("advertised.listeners=PLAINTEXT://{}", advertised.local_addr().expect("its address"));
    let Some(broker) = Broker::start_own(&[&setting, "tidemark.tail.cache.bytes=0"]) else { return };
    let lines: String =
        (0..2000).map(|at| format!("{{\"at\":{at},\"text\":\"{}\"}}\n", "x".repeat(1000))).collect();
    let (status, text) = curl(broker.port(), "/topics/t/records?format=jsonl", &[], &lines);
    assert_eq!(status, 200, "{text}");
    let read = curl(broker.port(), "/topics/t/records?format=jsonl&metadata=none&limit=2000", &[], "");
    assert!(read == (200, lines), "{} {:.200}", read.0, read.1);
    advertised.set_nonblocking(true).expect("a socket option");
    assert!(advertised.accept().is_err(), "the broker has connected to its advertised address");
}

#[test]
fn any_node_reaches_all_leaders_and_stops_without_waiting_for_its_http_clients() {
    let Some(mut nodes) = Broker::start_cluster(3, &["num.partitions=3"]) else { return };
    for partition in 0..3 {
        let (status, text) =
            curl(nodes[0].port(), &format!("/topics/t/records?partition={partition}"), &[], "[1]");
        assert_eq!(status, 200, "{text}");
    }
    let (mut events, _silent) = (BufReader::new(connect(nodes[0].port())), connect(nodes[0].port()));
    let request = "GET /topics/t/records?format=sse&offset=earliest HTTP/1.1\r\n\r\n";
    events.get_mut().write_all(request.as_bytes()).expect("a request");
    let lines = events.by_ref().lines().map(|line| line.expect("a line"));
    assert_eq!(lines.filter(|line| line.starts_with("data:")).take(3).count(), 3);
    nodes[0].stop();
    let (log, mut rest) = (nodes[0].output(), String::new());
    assert!(!log.contains("still in progress") && !log.contains("did not drain"), "{log}");
    events.read_to_string(&mut rest).expect("the end of the stream");
    assert!(rest.contains("event: error\n") && rest.ends_with("0\r\n\r\n"), "{rest:?}");
}

/// Sends a GET request in HTTP/1.0, and reads the status line.
fn begin_without_chunks(broker: &Broker, path: &str) -> BufReader<TcpStream> {
    let (mut stream, mut status) = (BufReader::new(connect(broker.port())), String::new());
    stream.get_mut().write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).expect("a request");
    stream.read_line(&mut status).expect("a status");
    assert_eq!(status, "HTTP/1.0 200 OK\r\n", "{path}");
    stream
}

#[test]
fn export_without_chunks_is_reset_after_an_error_a_shutdown_or_a_kill() {
    let Some(mut broker) = Broker::start_own(&[]) else { return };
    // More than the sockets buffer. The last record has a field that the header of a CSV file lacks.
    let lines = format!("{{\"text\":\"{}\"}}\n", "x".repeat(4000)).repeat(1000);
    for lines in [&*lines; 4].into_iter().chain(["{\"late\":1}\n"]) {
        assert_eq!(curl(broker.port(), "/topics/t/records?format=jsonl", &[], lines).0, 200);
    }
    let rest = |mut stream: BufReader<TcpStream>| {
        let mut bytes = Vec::new();
        let end = stream.read_to_end(&mut bytes).map(drop).map_err(|error| error.kind());
        (end, String::from_utf8_lossy(&bytes).lines().last().unwrap_or_default().to_owned())
    };
    let all = "/topics/t/records?format=jsonl&metadata=none";
    assert_eq!(rest(begin_without_chunks(&broker, all)), (Ok(()), r#"{"late":1}"#.to_owned()));
    let reset = Err(ErrorKind::ConnectionReset);
    assert_eq!(rest(begin_without_chunks(&broker, "/topics/t/records?format=csv")).0, reset);
    for end in [Broker::stop, Broker::kill] {
        let stream = begin_without_chunks(&broker, all);
        end(&mut broker);
        assert_eq!(rest(stream).0, reset);
        broker.restart();
    }
}

/// Every client has ClusterAction here, and the one listener is the inter-broker listener.
#[test]
fn client_cannot_bind_its_connection_to_another_user_without_an_authorizer() {
    let Some(broker) = Broker::start_own(&[]) else { return };
    let compact = |bytes: &[u8]| [&[bytes.len() as u8 + 1][..], bytes].concat();
    let data = compact(&[&(-34i16).to_be_bytes()[..], &[0; 16], b"PLAINTEXT"].concat());
    let principal = compact(&[&[0, 0][..], &compact(b"User"), &compact(b"admin"), &[0, 0]].concat());
    let mut stream = connect(broker.port());
    let envelope = [&[0][..], &data, &principal, &compact(&[127, 0, 0, 1]), &[0]].concat();
    stream.write_all(&frame(58, &envelope)).expect("a request");
    assert!(read_frame(&mut stream).ends_with(&[0, 31, 0]), "CLUSTER_AUTHORIZATION_FAILED");
}
