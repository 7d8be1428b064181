"""Collects the listings of `tidemark` that need running nodes."""

from collections.abc import Iterator

from cluster.client import Client
from content.manifest import Manifest, Writer
from content.writes import write_format_2

from listings import client_commands, exit_codes, http_routes, metrics, settings
from listings.program import Program

SETTINGS = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
    "auto.leader.rebalance.enable=false",
    "broker.rack=rack",
    "offsets.topic.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "transaction.max.timeout.ms=2147483647",
    "transaction.partition.verification.enable=false",
    "replica.fetch.wait.max.ms=100",
    "tidemark.shards=1",
    *settings.UNLISTED_STATIC,
    *(f"group.{kind}.max.session.timeout.ms=1800000" for kind in ("consumer", "share", "streams")),
]


def api_versions(client: Client) -> Iterator[str]:
    """Each version of each Kafka API, by its key, on a broker listener and on a controller listener."""
    topics = [{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}]
    endpoint = client.call_flexible(1, "DescribeQuorum", 2, topics=topics).nodes[0].listeners[0]
    for name, listener in [("broker", client), ("controller", Client([f"{endpoint.host}:{endpoint.port}"]))]:
        for api in listener.call(1, "ApiVersions", 2).api_keys:
            for version in range(api.min_version, api.max_version + 1):
                yield f"{name} key {api.api_key:02} version {version:02}"


def listings(program: Program, route_candidates: set[str]) -> dict[str, set[str]]:
    """Populates a cluster of three nodes, and returns the listings by name."""
    with program.local_cluster(" ".join(f"--set {setting}" for setting in SETTINGS)) as addresses:
        client = Client(addresses)
        writer = Writer(client, Manifest(cluster_id=""))
        client.wait_for_isr(client.nodes)
        writer.create_topic("plain", 3, {"max.message.bytes": "200000", "retention.ms": "-1"})
        writer.write_round(overwrite_keys=False)
        write_format_2(writer)
        found = {
            "api-versions": set(api_versions(client)),
            "routes": http_routes.listing(client, route_candidates),
            "metrics": metrics.listing(program, client),
            "settings": set(settings.listing(writer, program.log())),
            "environment": set(settings.environment_variables(program.in_new_directory(), addresses[0])),
        }
        runs = client_commands.run_all(program, writer)
    codes = runs.exit_codes | set(exit_codes.listing(program.in_new_directory()))
    return found | {"json": runs.fields, "exit-codes": codes}
