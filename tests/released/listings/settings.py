"""Settings, as `SCOPE NAME TYPE` and `broker NAME dynamic`, and environment variables."""

import re
from collections.abc import Iterator
from typing import Any

from cluster.client import Client, retry
from content.manifest import BROKER_RESOURCE, GROUP_RESOURCE, TOPIC_RESOURCE, Writer

from listings.program import NODE, Program

CLIENT_METRICS_RESOURCE = 16
STATIC_SOURCE = 4
TYPES = ["unknown", "boolean", "string", "int", "short", "long", "double", "list", "class", "password"]

# A node describes these configs only while they are set.
UNLISTED_STATIC = ["allow.everyone.if.no.acl.found=false", "producer.id.expiration.check.interval.ms=600000"]
UNLISTED_DYNAMIC = [
    "leader.replication.throttled.rate",
    "follower.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
]
UNLISTED_TOPIC = {
    "confluent.key.schema.validation": "false",
    "confluent.key.subject.name.strategy": "io.confluent.kafka.serializers.subject.TopicNameStrategy",
    "confluent.value.schema.validation": "false",
    "confluent.value.subject.name.strategy": "io.confluent.kafka.serializers.subject.TopicNameStrategy",
    "internal.segment.bytes": "1048576",
    "tidemark.key.schema.validation": "none",
    "tidemark.value.schema.validation": "none",
}


def describe(client: Client, resource_type: int, name: str) -> Any:
    """All configs of a resource."""
    resources = [{"resource_type": resource_type, "resource_name": name}]
    return client.call_flexible(1, "DescribeConfigs", 4, resources=resources).results[0].configs


def listing(writer: Writer, log: str) -> Iterator[str]:
    """The configs that node 1 describes. It must have been started with `UNLISTED_STATIC`."""
    client = writer.client
    # A node also describes the static settings that it does not know. Its log names them.
    ignored = re.findall(r"[\w.]+", " ".join(re.findall("ignoring .*", log)))
    for name in UNLISTED_DYNAMIC:
        change = {
            "resource_type": BROKER_RESOURCE,
            "resource_name": "1",
            "configs": [{"name": name, "value": "1000000000"}],
        }
        client.call_flexible(1, "IncrementalAlterConfigs", 1, resources=[change])
    writer.create_topic("configured", 1, UNLISTED_TOPIC)
    # Once the node knows the topic, it has also applied the earlier changes.
    retry(lambda: describe(client, TOPIC_RESOURCE, "configured"))
    for scope, resource_type, name in [
        ("broker", BROKER_RESOURCE, "1"),
        ("topic", TOPIC_RESOURCE, "configured"),
        ("group", GROUP_RESOURCE, "consumer"),
        ("client-metrics", CLIENT_METRICS_RESOURCE, "any"),
    ]:
        for config in describe(client, resource_type, name):
            if config.name in ignored:
                continue
            yield f"{scope} {config.name} {TYPES[config.config_type]}"
            if scope == "broker" and not config.read_only:
                yield f"{scope} {config.name} dynamic"


def environment_variables(program: Program, other_cluster: str) -> Iterator[str]:
    """The variables that have their effect. `other_cluster` is a running broker's address."""
    secret, cluster_id = program.directory / "secret", "MkU3OEVBNTcwNTJENDM2Qk"
    secret.write_text("password")
    (program.directory / "jaas.conf").write_text("")
    # Variable -> its value, and the config that it sets.
    mapped = {
        "CLUSTER_ID": (cluster_id, "tidemark.cluster.id"),
        "KAFKA_NUM_PARTITIONS": ("7", "num.partitions"),
        "KAFKA_OPTS": ("-Djava.security.auth.login.config=jaas.conf", "tidemark.jaas.file"),
        "KAFKA_SSL_KEYSTORE_FILENAME": (str(secret), "ssl.keystore.location"),
        "KAFKA_SSL_TRUSTSTORE_FILENAME": (str(secret), "ssl.truststore.location"),
        "KAFKA_SSL_KEY_CREDENTIALS": (str(secret), "ssl.key.password"),
        "KAFKA_SSL_KEYSTORE_CREDENTIALS": (str(secret), "ssl.keystore.password"),
        "KAFKA_SSL_TRUSTSTORE_CREDENTIALS": (str(secret), "ssl.truststore.password"),
    }
    variables = {name: value for name, (value, _) in mapped.items()}
    with program.start(f"--settings-from-env {NODE}", TIDEMARK_LOG="debug", **variables):
        address = program.node_address()
        configs = describe(Client([address]), BROKER_RESOURCE, "1")
        static = {config.name for config in configs if config.config_source == STATIC_SOURCE}
        yield from (name for name, (_, config) in mapped.items() if config in static)
        if "DEBUG" in program.log():
            yield "TIDEMARK_LOG"

        program.run(f"profiles create dev -b {address}", TIDEMARK_CONFIG_DIR="config")
        if (program.directory / "config/profiles/dev.properties").exists():
            yield "TIDEMARK_CONFIG_DIR"
            variables = {"TIDEMARK_CONFIG_DIR": "config", "TIDEMARK_PROFILE": "missing"}
            if "missing" in program.run(f"status -b {address}", **variables).stderr:
                yield "TIDEMARK_PROFILE"

        # No command may fall back to the default address, so the others run only if this variable works.
        if (
            "missing.properties"
            in program.run(f"status -b {address}", TIDEMARK_COMMAND_CONFIG="missing.properties").stderr
        ):
            yield "TIDEMARK_COMMAND_CONFIG"
            (program.directory / "other.properties").write_text(f"bootstrap.servers={other_cluster}")
            for name in ("TIDEMARK_BOOTSTRAP_SERVER", "TIDEMARK_CLIENT_BOOTSTRAP_SERVERS"):
                status = program.run("status", TIDEMARK_COMMAND_CONFIG="other.properties", **{name: address})
                if cluster_id in status.stdout:
                    yield name
