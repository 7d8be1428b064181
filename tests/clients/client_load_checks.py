"""librdkafka's load in `tidemark clients top` and /metrics, and the metrics that it pushes.

usage: client_load_checks.py BINARY BROKER
"""

import json
import subprocess
import sys
import time
import urllib.request

from confluent_kafka import Producer

binary, broker = sys.argv[1:]


def tidemark(line):
    command = [binary, *line.split(), "-b", broker, "--output", "json"]
    return json.loads(subprocess.run(command, capture_output=True, check=True).stdout)


def row(client_id, window="10s"):
    rows = tidemark(f"clients top {client_id} --window {window}")["clients"]
    return rows[0] if rows else {}


def until(what, is_done):
    deadline = time.monotonic() + 60
    while not is_done():
        assert time.monotonic() < deadline, f"timeout: {what}"
        time.sleep(0.2)


def send(producer, count, size):
    for _ in range(count):
        producer.produce("t", b"x" * size)
    producer.flush(30)


tidemark("topics create t --config max.message.bytes=20000")
tidemark("clients subscribe producers --metrics org.apache.kafka.producer. --interval 500ms --match client_id=busy|none")
tidemark("quotas set --client-id slow producer_byte_rate=1000")
assert [it["interval_ms"] for it in tidemark("clients subscriptions")] == [500]
busy, slow, failing = (Producer({"bootstrap.servers": broker, "client.id": name, "batch.size": 15_000}) for name in ("busy", "slow", "failing"))

send(busy, 2_000, 1_000)
send(failing, 1, 50_000)
send(slow, 2, 9_000)
top = tidemark("clients top --window 5m")
assert (top["clients"][0]["user"], top["clients"][0]["client_id"]) == ("ANONYMOUS", "busy"), top
assert "python" in top["clients"][0]["software"], top
assert tidemark("clients top --sort errors --window 5m")["clients"][0]["client_id"] == "failing"
until("the throttled time", lambda: row("slow", "5m")["throttled_ms_per_second"] > 0)
assert len(tidemark("clients top --by user")["clients"]) == 1

until("a push", lambda: busy.poll(0.1) >= 0 and tidemark("clients metrics busy"))
names = {metric["name"] for metric in tidemark("clients metrics busy")[0]["metrics"]}
assert "org.apache.kafka.producer.connection.creation.total" in names, names
assert tidemark("clients metrics failing") == []

page = urllib.request.urlopen(f"http://{broker}/metrics").read().decode().splitlines()
(counted,) = (line for line in page if line.startswith('tidemark_client_bytes_in_total{user="ANONYMOUS",client_id="busy"}'))
assert 2_000_000 < float(counted.split()[-1]) < 2_200_000, counted
assert any(line.startswith('tidemark_client_telemetry_total{user="ANONYMOUS",client_id="busy"') for line in page)

busy.close()
until("the client to leave", lambda: row("busy")["connections"] == 0)
assert row("busy", "5m")["bytes_in_per_second"] > 5_000
tidemark("clients unsubscribe producers")
assert tidemark("clients subscriptions") == []
