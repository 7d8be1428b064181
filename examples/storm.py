"""A Storm topology counts the flights to each destination, between a Kafka spout and a Kafka bolt."""

import json
from collections import Counter

import nycflights
from harness import free_port, java, start_example

flights = nycflights.flights()

with start_example() as example:
    example.create_topics("flights", "destinations")
    example.produce("flights", ((row["carrier"], json.dumps(row)) for row in flights))

    # The ZooKeeper that Storm's local cluster would start by itself listens on all addresses.
    port = free_port()
    settings = ["clientPortAddress=127.0.0.1", f"clientPort={port}", "dataDir=zk", "admin.enableServer=false"]
    (example.directory / "zoo.cfg").write_text("\n".join(settings))
    server = "org.apache.storm.shade.org.apache.zookeeper.server.ZooKeeperServerMain"
    example.start("zookeeper", java("storm", server, "./zoo.cfg"), port)

    example.start("storm", java("storm", "Destinations", example.broker, port))
    example.check(
        "the flights to each destination",
        lambda: {dest: int(count) for dest, count in example.consume("destinations")}.items(),
        Counter(row["dest"] for row in flights).items(),
    )
