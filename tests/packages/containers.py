"""A substitute for a container engine: each container has its own network, host name and overlay of /."""

import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TypeVar

ROOT = Path(__file__).resolve().parents[2]
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
T = TypeVar("T")


def given(name: str) -> Path:
    """A path that `cargo xtask` passes to the tests."""
    return Path(os.environ[f"PACKAGES_{name}"])


def run(*command: str | Path, stdin: str = "") -> str:
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=120, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def eventually(attempt: Callable[[], T], seconds: float = 60) -> T:
    """Repeats `attempt` until none of its assertions fails."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            return attempt()
        except AssertionError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.2)


def new_namespaces(test: unittest.TestCase, *kinds: str) -> list[str]:
    """Creates namespaces that last until the end of the test, and returns the command that enters them."""
    holder = subprocess.Popen(
        ["unshare", *kinds, "sh", "-c", "echo; read line"], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    test.addCleanup(holder.communicate)
    assert holder.stdout and holder.stdout.readline(), "unshare failed"
    return ["nsenter", "--target", str(holder.pid), *kinds]


class Network:
    """A bridge in a namespace that has no route to other machines, and the names of its hosts."""

    def __init__(self, test: unittest.TestCase) -> None:
        self.test = test
        self.directory = Path(test.enterContext(tempfile.TemporaryDirectory(prefix="tidemark-packages-")))
        self.enter = new_namespaces(test, "--net")
        self.hosts = self.directory / "hosts"
        self.hosts.write_text("127.0.0.1 localhost\n")
        self.count = 0
        run(*self.enter, "ip", "link", "add", "switch", "up", "type", "bridge")

    def volume(self, name: str) -> Path:
        """A directory that the image's user owns."""
        path = self.directory / "volumes" / name
        path.mkdir(parents=True, exist_ok=True)
        os.chown(path, 1000, 1000)
        return path


class Container:
    def __init__(self, network: Network, name: str, *aliases: str) -> None:
        network.count += 1
        self.test = network.test
        self.address = f"10.77.0.{network.count}"
        self.enter = new_namespaces(self.test, "--net", "--mount", "--uts")
        self.user, self.directory = "0", "/"
        self.environment: dict[str, str] = {"PATH": PATH}
        self.process: subprocess.Popen[bytes] | None = None
        self.log = network.directory / f"{name}.log"
        self.test.addCleanup(self.kill)

        link = f"port{network.count}"
        peer = ["peer", "name", "eth0", "netns", self.enter[2]]
        run(*network.enter, "ip", "link", "add", link, "type", "veth", *peer)
        run(*network.enter, "ip", "link", "set", link, "master", "switch", "up")
        with network.hosts.open("a") as hosts:
            print(self.address, name, *aliases, file=hosts)

        layers = network.directory / name
        layers.mkdir()
        self.root = f"{layers}/root"
        script = f"""
            ip link set lo up; ip address add {self.address}/24 dev eth0; ip link set eth0 up
            echo {name} >/proc/sys/kernel/hostname
            mount -t tmpfs none {layers}; cd {layers}; mkdir upper work root
            mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root
            mount --rbind /dev root/dev; mount -t proc proc root/proc; mount -t tmpfs none root/run
            mount --bind {network.hosts} root/etc/hosts
            if [ -d root{ROOT} ]; then mount -t tmpfs none root{ROOT}; fi
        """
        run(*self.enter, "sh", "-ec", script)

    def mount(self, source: Path, target: str) -> None:
        create = 'mkdir -p "$2"' if source.is_dir() else 'mkdir -p "${2%/*}"; touch "$2"'
        run(*self.enter, "sh", "-ec", f'{create}; mount --bind "$1" "$2"', "sh", source, self.root + target)

    def make_root_read_only(self) -> None:
        run(*self.enter, "mount", "-o", "remount,bind,ro", self.root)

    def command(self, words: Sequence[str]) -> list[str]:
        chroot = shutil.which("chroot") or "chroot"
        variables = [f"{name}={value}" for name, value in self.environment.items()]
        user = f"--userspec={self.user}" + (":0" if self.user.isdigit() else "")
        return [*self.enter, chroot, user, self.root, "env", "-i", "-C", self.directory, *variables, *words]

    def run(self, *words: str, stdin: str = "") -> str:
        return run(*self.command(words), stdin=stdin)

    def start(self, words: Sequence[str]) -> None:
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command(words), stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def wait_for(self, *words: str) -> str:
        """Repeats a command until it succeeds. A failure shows the log of the container's process."""
        try:
            return eventually(lambda: self.run(*words))
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.log.read_text()[-4000:]}") from None

    def stop(self) -> None:
        """Sends SIGTERM, and expects a clean exit."""
        assert self.process
        self.process.send_signal(signal.SIGTERM)
        self.test.assertEqual(self.process.wait(90), 0, self.log.read_text())

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def load_image(self, variables: Mapping[str, str]) -> list[str]:
        """Applies the last stage of the Dockerfile, and returns its command."""
        command: list[str] = []
        for line in (ROOT / "Dockerfile").read_text().split("\nFROM ")[-1].splitlines()[1:]:
            match line.split():
                case ["COPY", "--from=build", "/src/target/release/tidemark", target]:
                    self.mount(given("BINARY"), target)
                case ["COPY", "--from=build", "/src/target/third-party", target]:
                    self.mount(given("NOTICES"), target)
                case ["COPY", "--from=build", source, target]:
                    self.mount(Path(source), target)
                case ["COPY", source, target]:
                    self.mount(ROOT / source, target)
                case ["RUN", *words]:
                    self.run("sh", "-c", " ".join(words))
                case ["USER", user]:
                    self.user = user
                case ["WORKDIR", directory]:
                    self.directory = directory
                case ["CMD", *_]:
                    command = re.findall(r'"([^"]*)"', line)
                case ["#" | "VOLUME" | "EXPOSE", *_]:
                    pass
                case _:
                    raise AssertionError(f"the tests do not support this line of the Dockerfile: {line}")
        self.environment.update(variables)
        return command

    def produce(self, value: str, *options: str) -> None:
        self.run("tidemark", "produce", "tide", *options, stdin=value + "\n")

    def consume(self, *options: str) -> list[str]:
        return self.run("tidemark", "consume", "tide", "--from-beginning", "--exit-at-end", *options).split()
