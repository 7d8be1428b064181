"""Follows docs/operate/secure-a-cluster.md on three running nodes, while librdkafka writes with acks=all. No write may fail.

It runs the page's commands, and restarts the nodes one at a time for each block of properties.

usage: secure_running.py BINARY DIRECTORY PAGE dynamic|static PORT…     (four ports)
"""

import contextlib
import os
import re
import subprocess
import sys
import time
from pathlib import Path

import launcher
from checked_load import PARTITIONS, Load

NODES = (1, 2, 3)
binary, home, page, is_dynamic = sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3]).read_text(), sys.argv[4] == "dynamic"
ports = dict(zip(("9092", "9093", "9094", "9095"), sys.argv[5:], strict=True))
nodes = {node: launcher.Node(binary, home / f"{node}.log", home) for node in NODES}
environment = {**os.environ, "PATH": f"{Path(binary).parent}:{os.environ['PATH']}"}


def local(text):
    """The page's text for this machine."""
    return re.sub(r":(909[2-5])\b", lambda port: f":{ports[port[1]]}", text.replace("10.0.0.", "127.0.0."))


def addresses(port):
    return local(",".join(f"10.0.0.{node}:{port}" for node in NODES))


def shell(command):
    done = subprocess.run(["bash", "-ec", local(command)], cwd=home, env=environment, capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


def expect(command, lines=()):
    """A command with output is repeated until it has the page's lines, in which … matches any text."""
    patterns = [".*".join(r"\s+".join(map(re.escape, part.split())) for part in local(line).split("…")) for line in lines]
    deadline = time.monotonic() + 30
    while True:
        code, printed = shell(command)
        if all(re.search(pattern, printed) for pattern in patterns) and (lines or code == 0):
            return
        assert lines and time.monotonic() < deadline, f"{command}\n{printed}"
        time.sleep(0.5)


def append(node, block):
    """The page shows the lines of node 1."""
    block = re.sub(r"(?m)^listeners=.*", lambda line: line[0].replace("10.0.0.1", f"10.0.0.{node}"), block)
    if not is_dynamic:
        servers = r"(?m)^controller\.quorum\.bootstrap\.servers=(.*)"
        block = re.sub(servers, lambda line: "controller.quorum.voters=" + re.sub(r"10\.0\.0\.(\d)", r"\1@\g<0>", line[1]), block)
    if "NODE_PASSWORD" in block:
        block = block.replace("NODE_PASSWORD", (home / "node.password").read_text().strip())
    with (home / f"{node}.properties").open("a") as file:
        file.write(local(block).replace("/etc/tidemark/", f"{home}/node{node}/"))


def start(node):
    nodes[node].launch(f"--config={node}.properties")


def roll(block):
    for node in NODES:
        append(node, block)
        launcher.stop(nodes[node])
        start(node)
        expect(f"tidemark probe caught-up --wait 120 -b 10.0.0.{node}:9094 --command-config admin.properties")


def run_commands(block):
    text = re.sub(r"(?m)^    ", "", block)
    if not text.startswith("$ "):
        return expect(text)
    for entry in re.split(r"(?m)^\$ ", text)[1:]:
        command, *lines = entry.strip().splitlines()
        # This command prints its table only on a terminal.
        expect(command.replace("users list", "users list --output table"), lines)
    return None


def create_cluster():
    voters = ",".join(f"{node}@10.0.0.{node}:9093:{shell('tidemark random-uuid')[1].strip()}" for node in NODES)
    for node in NODES:
        append(node, f"node.id={node}\nprocess.roles=broker,controller\nlog.dirs=data{node}\n{blocks[0][0]}")
        nodes[node].format(f"--config={node}.properties", *[local(f"--initial-controllers={voters}")] * is_dynamic)
        start(node)
    for node in NODES:
        expect(f"tidemark probe caught-up --wait 120 -b 10.0.0.{node}:9092")
    for topic in ("open", "secured"):
        expect(f"tidemark topics create {topic} --partitions {PARTITIONS} --replication-factor 3 -b 10.0.0.1:9092")


steps = page[: page.index("## If a step fails")]
blocks = re.findall(r"(?ms)^```properties\n(.*?)^```$|((?<=\n\n)(?:    [^\n]*\n|\n(?=    ))+)", steps)
rolls = [properties for properties, _ in blocks[1:] if properties]
assert len(rolls) == 3, rolls
with contextlib.ExitStack() as stack:
    for each in nodes.values():
        stack.enter_context(each)
    create_cluster()
    loads = [Load("open", "all", {"bootstrap.servers": addresses(9092)})]
    loads[0].start()
    login = {}
    for properties, commands in blocks[1:]:
        if properties == rolls[-1]:
            login = dict(line.split("=", 1) for line in (home / "admin.properties").read_text().splitlines()[1:])
            loads.append(Load("secured", "all", {"bootstrap.servers": addresses(9094), **login}))
            loads[1].start()
            loads[0].end()
        if properties:
            roll(properties)
        # The script has its own directory, and restarts the nodes itself.
        elif not re.search(r"cluster-secrets|/etc/tidemark|systemctl", commands):
            run_commands(commands)
    loads[1].end()
    for load in loads:
        load.check(addresses(9094), login)
    launcher.stop(*nodes.values())
