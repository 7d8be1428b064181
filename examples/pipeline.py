"""Four sources reach three targets through Avro topics, and two schemas change on the way.

    JSON Lines over HTTP ------------------> weather --+
    CSV files on FTP --> Camel ------------> flights --+--> PostgreSQL over JDBC
    PostgreSQL --> Debezium ---------------> planes  --+--> CSV files
    a log file --> tail | tidemark produce > alerts  --+--> live HTTP streams
"""

import csv
import json
import os
import subprocess
import sys
from collections.abc import Iterable
from functools import partial

import nycflights
import postgres
from harness import (
    EXAMPLES,
    Example,
    free_port,
    java,
    python_packages,
    run,
    start_example,
    tool,
)
from nycflights import Row

CURL = [tool("curl", "curl (Debian: curl)"), "--silent", "--show-error", "--noproxy", "*"]

# The first schema of each topic. Debezium derives that of `planes` from the table.
FIELDS = {
    "weather": {"time": "long", "origin": "string", "temperature": "double"},
    "flights": {"time": "long", "carrier": "string", "flight": "int", "dest": "string"},
    "alerts": {"time": "long", "level": "string", "message": "string"},
}
TOPICS = [*FIELDS, "planes"]


def post(example: Example, path: str, content_type: str, body: str, expect: int = 200) -> str:
    options = ["-H", f"Content-Type: {content_type}", "--data-binary", "@-", "--write-out", "%{http_code}"]
    output = run(*CURL, *options, f"http://{example.broker}{path}", input=body)
    if int(output[-3:]) != expect:
        sys.exit(f"FAILED: POST {path} should have status {expect}: {output}")
    return output[:-3]


def register(example: Example, topic: str, *added: Row, expect: int = 200) -> str:
    fields = [{"name": name, "type": kind} for name, kind in FIELDS[topic].items()]
    schema = json.dumps({"type": "record", "name": topic, "fields": [*fields, *added]})
    body = json.dumps({"schema": schema})
    return post(example, f"/subjects/{topic}-value/versions", "application/json", body, expect)


def start_sources(example: Example) -> None:
    os.environ["FTP_PORT"] = str(port := free_port())
    (example.directory / "ftp").mkdir()
    ftp = [sys.executable, "-m", "pyftpdlib", "--interface=127.0.0.1", f"--port={port}", "--directory=ftp"]
    example.start("ftp", ftp, port, env={**os.environ, "PYTHONPATH": str(python_packages())})
    example.start("camel", java("pipeline/camel", "FtpToTopic"))

    postgres.sql("postgres", "CREATE DATABASE fleet")
    postgres.sql("fleet", "CREATE TABLE planes (tailnum text PRIMARY KEY, model text)")
    settings = [EXAMPLES / f"pipeline/debezium/{name}.properties" for name in ("worker", "planes")]
    connect = "org.apache.kafka.connect.cli.ConnectStandalone"
    example.start("debezium", java("pipeline/debezium", connect, *settings))

    (example.directory / "application.log").touch()
    example.start("tail", ["tail", "-n", "+1", "-F", "application.log"], stdout=subprocess.PIPE)
    produce = [example.binary, "produce", "alerts", "--format", "json", "-b", example.broker]
    example.start("produce", produce, stdin=example.processes["tail"].stdout)


def start_targets(example: Example) -> None:
    postgres.sql("postgres", "CREATE DATABASE warehouse")
    example.start("jdbc", java("pipeline/jdbc", "JdbcSink", *TOPICS))
    for topic in TOPICS:
        url = f"http://{example.broker}/topics/{topic}/records?offset=earliest"
        example.start(f"{topic}-stream", [*CURL, "--fail", "-N", "-H", "Accept: text/event-stream", url])


def send(example: Example, rows: dict[str, list[Row]]) -> None:
    """Gives each source its rows."""
    post(example, "/topics/weather/records", "application/x-ndjson", json_lines(rows["weather"]))

    # The rename keeps Camel from downloading half a file.
    upload = example.directory / "ftp" / "upload"
    with open(upload, "w", newline="") as file:
        writer = csv.DictWriter(file, list(rows["flights"][0]))
        writer.writeheader()
        writer.writerows(rows["flights"])
    upload.rename(upload.with_name(f"flights-{rows['flights'][0]['time']}.csv"))

    lines = "".join("\t".join(map(str, row.values())) + "\n" for row in rows["planes"])
    postgres.sql("fleet", "COPY planes FROM STDIN", lines)

    with open(example.directory / "application.log", "a") as log:
        log.write(json_lines(rows["alerts"]))


def from_warehouse(example: Example, topic: str) -> list[object]:
    if topic not in postgres.sql("warehouse", "SELECT tablename FROM pg_tables"):
        return []
    query = f"SELECT to_jsonb({topic}) - '_partition' - '_offset' FROM {topic}"
    return as_text(json.loads(line) for line in postgres.sql("warehouse", query))


def from_stream(example: Example, topic: str) -> list[object]:
    complete_lines = (example.directory / f"{topic}-stream.log").read_text().split("\n")[:-1]
    return as_text(json.loads(line[5:])["value"] for line in complete_lines if line.startswith("data:"))


def from_file(example: Example, topic: str) -> list[object]:
    path = example.directory / f"{topic}.csv"
    export = ["consume", topic, "--format", "csv", "--from-beginning", "--exit-at-end"]
    path.write_text("\n".join(example.tidemark(*export)))
    rows = csv.DictReader(path.read_text().splitlines())
    # The export puts an apostrophe before text that a spreadsheet might convert, such as the carrier 9E.
    return as_text({name: cell.removeprefix("'") for name, cell in row.items()} for row in rows)


def json_lines(rows: Iterable[Row]) -> str:
    return "".join(json.dumps(row) + "\n" for row in rows)


def as_text(rows: Iterable[Row]) -> list[object]:
    """Makes rows comparable with CSV, which has no types and no null."""
    return [
        {name: str(row[name]).removesuffix(".0") for name in sorted(row) if row[name] not in (None, "")}
        for row in rows
    ]


def check(example: Example, expected: dict[str, list[Row]]) -> None:
    for topic in TOPICS:
        for target, read in ("PostgreSQL", from_warehouse), ("the stream", from_stream), ("CSV", from_file):
            example.check(f"{topic} in {target}", partial(read, example, topic), as_text(expected[topic]))


def select(rows: Iterable[Row], *columns: str) -> list[Row]:
    return [{column: row[column] for column in columns} for row in rows]


def main() -> None:
    flights, weather, planes = nycflights.flights(), nycflights.weather(), nycflights.table("planes")
    alerts = [
        {"time": row["time"], "level": "WARN", "message": f"{row['carrier']} {row['flight']} is cancelled"}
        for row in flights
        if row["delay"] is None
    ]
    before = {
        "weather": weather[:250],
        "flights": select(flights[:3000], *FIELDS["flights"]),
        "planes": select(planes[:1500], "tailnum", "model"),
        "alerts": alerts[:20],
    }
    after = {
        "weather": weather[250:],
        "flights": select(flights[3000:], *FIELDS["flights"], "delay"),
        "planes": select(planes[1500:], "tailnum", "model", "seats"),
        "alerts": alerts[20:],
    }

    with start_example() as example:
        os.environ["BROKER"] = example.broker
        for topic in TOPICS:
            # The broker rejects a record that does not decode with a schema of its topic.
            example.tidemark("topics", "create", topic, "--set", "tidemark.value.schema.validation=payload")
        for topic in FIELDS:
            register(example, topic)
        postgres.start(example)
        start_targets(example)
        start_sources(example)
        send(example, before)
        check(example, before)

        print("adding a field without a default, which the registry must reject:")
        print(register(example, "flights", {"name": "delay", "type": "int"}, expect=409))
        print("adding the optional field flights.delay, and the column planes.seats")
        register(example, "flights", {"name": "delay", "type": ["null", "int"], "default": None})
        postgres.sql("fleet", "ALTER TABLE planes ADD COLUMN seats integer")
        send(example, after)
        check(example, {topic: before[topic] + after[topic] for topic in TOPICS})


if __name__ == "__main__":
    main()
