"""What the examples share: installing packages, starting and stopping programs, and checking results."""

from __future__ import annotations

import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import Any

EXAMPLES = Path(__file__).resolve().parent
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", EXAMPLES.parent / "target")).resolve()
TIMEOUT_SECONDS = 300


def tool(name: str, install: str, path: str | None = None) -> str:
    """Returns the path of a program, or exits with what to install."""
    return shutil.which(name, path=path) or sys.exit(f"{name} is missing: install {install}")


def run(*command: object, **options: Any) -> str:
    """Runs a command to its end and returns its standard output."""
    words = [str(word) for word in command]
    result = subprocess.run(words, capture_output=True, encoding="utf-8", check=False, **options)
    if result.returncode != 0:
        sys.exit(f"{result.stdout}{result.stderr}FAILED: {' '.join(words)}")
    return result.stdout


def installed(manifest: Path, name: str, install: Callable[[Path], object]) -> Path:
    """Returns target/examples/NAME, after calling `install` with it if the manifest has changed."""
    directory = TARGET / "examples" / name
    copy = directory / manifest.name
    if not copy.exists() or copy.read_bytes() != manifest.read_bytes():
        print(f"installing {manifest.relative_to(EXAMPLES.parent)}")
        shutil.rmtree(directory, ignore_errors=True)
        install(directory)
        shutil.copy(manifest, copy)
    return directory


def python_packages() -> Path:
    requirements = EXAMPLES / "requirements.txt"

    def install(directory: Path) -> None:
        pip = tool("pip3", "pip (Debian: python3-pip)")
        run(pip, "install", "--no-deps", "--target", directory, "--requirement", requirements)

    return installed(requirements, "python", install)


@cache
def class_path(project: str) -> str:
    """Downloads the libraries of examples/PROJECT/pom.xml, and compiles the Java files beside it."""
    javac = tool("javac", "a JDK, version 17 (Debian: default-jdk-headless)")
    pom = EXAMPLES / project / "pom.xml"

    def install(directory: Path) -> None:
        maven = tool("mvn", "Maven (Debian: maven)")
        run(maven, "-q", "-B", "-f", pom, "dependency:copy-dependencies", f"-DoutputDirectory={directory}")

    directory = installed(pom, project, install)
    path = f"{directory / 'classes'}:{directory / '*'}"
    if sources := list(pom.parent.glob("*.java")):
        run(javac, "-proc:none", "-cp", path, "-d", directory / "classes", *sources)
    return path


def java(project: str, *arguments: object) -> list[object]:
    """Returns the command that runs a class of examples/PROJECT."""
    # The programs are short-lived, so the optimizing compiler would cost more time than it saves.
    options = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx1g", "-Djava.io.tmpdir=."]
    return ["java", *options, "-cp", class_path(project), *arguments]


def tidemark_binary() -> Path:
    if named := os.environ.get("TIDEMARK_BIN"):
        return Path(tool(named, "Tidemark there, or unset TIDEMARK_BIN")).resolve()
    print("building tidemark (TIDEMARK_BIN selects a prebuilt binary)")
    cargo = tool("cargo", "Rust, or set TIDEMARK_BIN")
    run(cargo, "build", "--locked", "--release", "--package", "tidemark", cwd=EXAMPLES.parent)
    return TARGET / "release" / "tidemark"


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def is_listening(port: int) -> bool:
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


class Example:
    """A temporary directory, a broker, and the other programs that run in that directory."""

    def __init__(self) -> None:
        self.binary = tidemark_binary()
        self.directory = Path(tempfile.mkdtemp(prefix="tidemark-example-"))
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.port = free_port()
        self.broker = f"127.0.0.1:{self.port}"

    def start(self, name: str, command: Iterable[object], port: int | None = None, **options: Any) -> None:
        """Starts a program with its output in NAME.log. With `port`, waits until the program listens."""
        print(f"starting {name}" + (f" on 127.0.0.1:{port}" if port else ""))
        with open(self.directory / f"{name}.log", "ab") as log:
            options = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, **options}
            self.processes[name] = subprocess.Popen(list(map(str, command)), cwd=self.directory, **options)
        if port:
            self.wait(f"{name} to listen", lambda: is_listening(port))

    def finish(self, name: str, command: Iterable[object]) -> None:
        """Starts a program and waits until it has succeeded."""
        self.start(name, command)
        self.wait(f"{name} to finish", lambda: self.processes[name].poll() == 0)

    def wait(self, what: str, is_done: Callable[[], object]) -> None:
        """Waits for a condition. Exits if a program fails first, or at the timeout."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not is_done():
            for name, process in self.processes.items():
                if process.poll():
                    lines = (self.directory / f"{name}.log").read_text(errors="replace").splitlines()
                    sys.exit("\n".join([*lines[-20:], f"FAILED: {name} exited with {process.returncode}"]))
            if time.monotonic() > deadline:
                sys.exit(f"FAILED: waited {TIMEOUT_SECONDS} s for {what}")
            time.sleep(0.5)

    def check(self, what: str, read: Callable[[], Iterable[object]], expected: Iterable[object]) -> None:
        """Waits until `read` returns exactly the expected rows, in any order."""
        wanted, found = sorted(map(str, expected)), list[str]()

        def is_equal() -> bool:
            found[:] = sorted(map(str, read()))
            return found == wanted

        try:
            self.wait(what, is_equal)
        except SystemExit:
            print(f"found {len(found)} rows, expected {len(wanted)}")
            print("missing:", sorted(set(wanted) - set(found))[:3])
            print("unexpected:", sorted(set(found) - set(wanted))[:3])
            raise
        print(f"ok: {what}: {len(found)} rows, such as {found[0]}")

    def tidemark(self, *arguments: object, lines: Iterable[str] = ()) -> list[str]:
        """Runs a client command of `tidemark` with `lines` as its input, and returns its output."""
        text = "".join(f"{line}\n" for line in lines)
        return run(self.binary, *arguments, "-b", self.broker, input=text).splitlines()

    def create_topics(self, *topics: str) -> None:
        for topic in topics:
            self.tidemark("topics", "create", topic, "--partitions", 3)

    def produce(self, topic: str, records: Iterable[tuple[str, str]]) -> None:
        self.tidemark("produce", topic, "-K", r"\t", lines=(f"{key}\t{value}" for key, value in records))

    def consume(self, topic: str) -> list[tuple[str, str]]:
        """Returns the key and the value of each committed record."""
        options = ["--from-beginning", "--exit-at-end", "--print-key", "--isolation-level", "read_committed"]
        parts = (line.partition("\t") for line in self.tidemark("consume", topic, *options))
        return [(key, value) for key, _, value in parts]

    def stop(self) -> None:
        for process in reversed(self.processes.values()):
            process.terminate()
            try:
                process.wait(20)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


@contextmanager
def start_example() -> Iterator[Example]:
    """Starts a broker. At the end, stops all programs, and deletes their files unless the example failed."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    example = Example()
    try:
        listeners = f"listeners=PLAINTEXT://{example.broker}"
        example.start("tidemark", [example.binary, "--set", listeners], example.port)
        yield example
    except BaseException:
        print(f"the logs and data remain in {example.directory}")
        raise
    finally:
        example.stop()
    shutil.rmtree(example.directory)
