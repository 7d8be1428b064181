//! The real binary under conditions that only the kernel creates: a limit on threads, sockets without IPv4,
//! and full pipes.

use launcher::{Node, Program, Signal, settings, words};
use std::io::{PipeWriter, Write};
use std::net::{Ipv4Addr, Ipv6Addr, TcpStream};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::sleep;
use std::time::Duration;
use tidemark_tests::{Broker, binary, directory, free_port, rerun_in_own_network, run, wait_until};

/// The exit code after a second signal.
const INTERRUPTED: i32 = 6;
/// Set for a test that runs in its own network namespace.
const IN_NAMESPACE: &str = "TIDEMARK_TEST_IN_NAMESPACE";

fn tidemark(address: &str, arguments: &str) -> Command {
    let mut command = Command::new(binary());
    command.args(arguments.split(' ')).args(["--bootstrap-server", address]);
    command
}

fn single_node(home: &Path, port: u16) -> Node {
    Node::new(Program::Tidemark(binary().to_owned()), home.join("data"), port, settings::single(port))
}

/// `program` as a user to whom `ulimit -u` applies. Root changes its ID, and keeps its access to files.
fn unprivileged(program: &Path) -> Command {
    if std::fs::metadata("/proc/self").expect("procfs").uid() != 0 {
        return Command::new(program);
    }
    let mut command = Command::new("setpriv");
    command.args(["--reuid=54321", "--regid=54321", "--clear-groups"]);
    command.args(["--inh-caps=+dac_override", "--ambient-caps=+dac_override"]).arg(program);
    command
}

#[test]
fn idle_broker_serves_requests_while_it_may_start_no_thread() {
    if !cfg!(target_os = "linux") || Broker::skips_own() {
        return;
    }
    let (home, port) = (directory(), free_port());
    let (mut broker, address) = (single_node(home.path(), port), format!("127.0.0.1:{port}"));
    broker.wrapper = words(&unprivileged(Path::new("env")));
    broker.start().expect("a start");
    wait_until("the broker serves", || broker.output().contains("listening on"));
    run(&mut tidemark(&address, "produce old"), b"first\n").expect("produce");
    // An idle thread exits after 10 s.
    sleep(Duration::from_secs(12));
    let limit = [format!("--pid={}", broker.pid()), "--nproc=1:".to_owned()];
    run(unprivileged(Path::new("prlimit")).args(limit), b"").expect("prlimit");

    run(&mut tidemark(&address, "produce old"), b"second\n").expect("produce");
    run(&mut tidemark(&address, "produce new"), b"third\n").expect("produce to a new topic");
    let read = run(&mut tidemark(&address, "consume old --from-beginning -e"), b"").expect("consume");
    assert_eq!(read.text(), "first\nsecond\n");
    // The registry parses a schema on the threads for CPU-bound work.
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--fail", "--noproxy", "*", "--header", "Content-Type: application/json"]);
    curl.args(["--data", r#"{"schema":"\"int\""}"#, &format!("http://{address}/subjects/s/versions")]);
    run(&mut curl, b"").expect("registering a schema");
    broker.stop().expect("a clean shutdown");
}

#[test]
fn listeners_without_a_host_serve_both_families_where_sockets_are_ipv6_only() {
    let setting = Path::new("/proc/sys/net/ipv6/bindv6only");
    if !setting.exists() || Broker::skips_own() {
        return;
    }
    if std::env::var_os(IN_NAMESPACE).is_none() {
        return rerun_in_own_network(IN_NAMESPACE, setting);
    }
    std::fs::write(setting, "1").expect("the namespace's own setting");
    let broker = Broker::start(&[
        "listeners=PLAINTEXT://:{port},CONTROLLER://:9093",
        "advertised.listeners=PLAINTEXT://127.0.0.1:{port}",
        "tidemark.http.listeners=PLAINTEXT://:8081",
    ]);
    for port in [broker.port(), 9093, 8081] {
        TcpStream::connect((Ipv4Addr::LOCALHOST, port)).expect("IPv4");
        TcpStream::connect((Ipv6Addr::LOCALHOST, port)).expect("IPv6");
    }
    run(&mut tidemark(&format!("[::ffff:127.0.0.1]:{}", broker.port()), "topics list"), b"").expect("topics");
}

/// Fills a pipe that is never read. A thread keeps it full until the reader is dropped.
fn fill(mut pipe: PipeWriter) {
    let written = Arc::new(AtomicUsize::new(0));
    let counted = written.clone();
    std::thread::spawn(move || {
        while pipe.write_all(b".").is_ok() {
            counted.fetch_add(1, Ordering::Relaxed);
        }
    });
    let mut before = 0;
    wait_until("the pipe is full", || {
        sleep(Duration::from_millis(500));
        let now = written.load(Ordering::Relaxed);
        now > 0 && std::mem::replace(&mut before, now) == now
    });
}

/// Kills the process when a test fails.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

impl Running {
    /// Whether a thread waits for space in a pipe.
    fn is_blocked(&self) -> bool {
        let tasks = std::fs::read_dir(format!("/proc/{}/task", self.0.id())).expect("the threads");
        let wait_channel = |task: std::fs::DirEntry| std::fs::read_to_string(task.path().join("wchan")).ok();
        tasks.flatten().filter_map(wait_channel).any(|function| function.contains("pipe_write"))
    }

    fn signal(&self, signal: Signal) {
        let mut kill = Command::new("sh");
        run(kill.args(["-c", &format!("kill -{} {}", signal.as_raw(), self.0.id())]), b"").expect("kill");
    }

    /// Sends two signals, and returns the exit code.
    fn interrupt_twice(mut self, what: &str) -> Option<i32> {
        self.signal(Signal::TERM);
        wait_until(what, || self.is_blocked());
        self.signal(Signal::INT);
        wait_until(what, || self.0.try_wait().expect("a status").is_some());
        self.0.wait().expect("a status").code()
    }
}

#[test]
fn commands_whose_output_is_not_read_end_after_the_second_signal() {
    let Some(broker) = Broker::start_own(&[]).filter(|_| cfg!(target_os = "linux")) else { return };
    run(&mut tidemark(&broker.address(), "produce t"), b"record\n").expect("produce");
    let (_reader, pipe) = std::io::pipe().expect("a pipe");
    let output = || pipe.try_clone().expect("a descriptor");
    fill(output());
    for arguments in
        ["consume t --from-beginning", "consume t --from-beginning --group g", "perf produce t -n 9"]
    {
        let mut command = tidemark(&broker.address(), arguments);
        let running = Running(command.stdout(output()).stderr(Stdio::null()).spawn().expect("a start"));
        wait_until(arguments, || running.is_blocked());
        assert_eq!(running.interrupt_twice(arguments), Some(INTERRUPTED), "{arguments}");
    }
}

#[test]
fn node_whose_log_is_not_read_ends_after_the_second_signal() {
    if !cfg!(target_os = "linux") || Broker::skips_own() {
        return;
    }
    let (home, port, (_reader, pipe)) = (directory(), free_port(), std::io::pipe().expect("a pipe"));
    let mut command = single_node(home.path(), port).command().expect("the command");
    command.stderr(pipe.try_clone().expect("a descriptor"));
    let running = Running(command.spawn().expect("a start"));
    run(&mut tidemark(&format!("127.0.0.1:{port}"), "probe ready --wait 60"), b"").expect("probe");
    fill(pipe);
    assert_eq!(running.interrupt_twice("the node"), Some(INTERRUPTED));
}
