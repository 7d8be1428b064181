"""Kafka Connect moves a PostgreSQL table into a topic, and from there into another database.

It runs the files of docs/use/connect.md, with its own ports, and then breaks and repairs the sink.
"""

import json
import os
import re
import tarfile
import urllib.request
from pathlib import Path

import postgres
from harness import EXAMPLES, Example, class_path, free_port, java, run, start_example

PAGE = (EXAMPLES.parent / "docs/use/connect.md").read_text()


def page_file(name: str, ports: dict[int, object]) -> str:
    """The block below the line of the page that names this file."""
    (text,) = re.findall(rf"(?s)`{re.escape(name)}`[^\n]*\n\n```\w+\n(.*?)```", PAGE)
    return re.sub(r"\b(9092|8083|5432)\b", lambda port: str(ports[int(port[0])]), text)


def start_worker(example: Example, ports: dict[int, object], port: int) -> None:
    for archive in Path(class_path("connect").rpartition(":")[2]).parent.glob("*.tar.gz"):
        with tarfile.open(archive) as plugin:
            plugin.extractall(example.directory / "plugins")
    (example.directory / "worker.properties").write_text(page_file("worker.properties", ports))
    example.start("connect", java("connect", "org.apache.kafka.connect.cli.ConnectDistributed", "worker.properties"), port)
    log = example.directory / "connect.log"
    example.wait("the worker to start", lambda: "Kafka Connect started" in log.read_text())


def main() -> None:
    with start_example() as example:
        postgres.start(example)
        for database in "shop", "warehouse":
            postgres.sql("postgres", f"CREATE DATABASE {database}")
        postgres.sql("shop", "CREATE TABLE orders (id integer PRIMARY KEY, item text); INSERT INTO orders VALUES (1, 'tea'), (2, 'jam')")
        port = free_port()
        ports: dict[int, object] = {9092: example.port, 8083: port, 5432: os.environ["PGPORT"]}
        url = f"http://127.0.0.1:{port}"
        start_worker(example, ports, port)
        for name in "source.json", "sink.json":
            request = urllib.request.Request(f"{url}/connectors", page_file(name, ports).encode(), {"Content-Type": "application/json"})
            urllib.request.urlopen(request).close()

        def connectors(*words: str) -> str:
            return run(example.binary, "connectors", *words, "--url", url)

        def copied() -> list[str]:
            exists = postgres.sql("warehouse", "SELECT to_regclass('orders')") == ["orders"]
            return postgres.sql("warehouse", "SELECT id, item FROM orders") if exists else []

        example.check("the first rows", copied, ["1|tea", "2|jam"])
        connectors("pause", "orders-out")
        example.wait("the pause", lambda: json.loads(connectors("--output", "json"))[1]["tasks"][0]["state"] == "PAUSED")
        postgres.sql("shop", "UPDATE orders SET item = 'rum' WHERE id = 1; DELETE FROM orders WHERE id = 2")
        connectors("resume", "orders-out")
        example.check("an update and a deletion", copied, ["1|rum"])

        postgres.sql("warehouse", "ALTER TABLE orders ADD CONSTRAINT short CHECK (length(item) < 4)")
        postgres.sql("shop", "INSERT INTO orders VALUES (3, 'bread')")
        example.wait("the sink to fail", lambda: "FAILED" in connectors())
        print(connectors())
        postgres.sql("warehouse", "ALTER TABLE orders DROP CONSTRAINT short")
        connectors("restart", "orders-out")
        example.check("the row after the restart", copied, ["1|rum", "3|bread"])


if __name__ == "__main__":
    main()
