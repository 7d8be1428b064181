"""A classic, a consumer, a share and a streams group. Each is named after its type and has one member.

A coordinator starts a member's session timeout when it loads the group, so the members of a fixture of any
age are still in their groups.
"""

from typing import Any

from cluster.client import (
    GROUP,
    TIMEOUT_MS,
    Client,
    NotReadyError,
    equal,
    retry,
    succeeded,
)

from content.manifest import GROUP_RESOURCE, Manifest, Writer, batch_of

SESSION_TIMEOUT_MS = 1_800_000
HEARTBEATS = {
    "consumer": ("ConsumerGroupHeartbeat", 1),
    "share": ("ShareGroupHeartbeat", 1),
    "streams": ("StreamsGroupHeartbeat", 0),
}
DESCRIBES = {
    "consumer": ("ConsumerGroupDescribe", 1),
    "share": ("ShareGroupDescribe", 1),
    "streams": ("StreamsGroupDescribe", 0),
}

# The share group's topic, and how its member acknowledges each record before the upgrade.
QUEUE = "queue"
ACCEPT, RELEASE, REJECT = 1, 2, 3
ACKNOWLEDGEMENTS = dict(enumerate([ACCEPT, ACCEPT, RELEASE, ACCEPT, REJECT, RELEASE, RELEASE, ACCEPT]))
RELEASED = [offset for offset, kind in ACKNOWLEDGEMENTS.items() if kind == RELEASE]


def join_classic(client: Client, group: str) -> tuple[str, int]:
    """Joins an empty classic group, and returns the member id and the generation."""

    def call(api: str, **fields: Any) -> Any:
        return succeeded(client.call(client.coordinator(group), api, 1, group_id=group, **fields))

    # Version 0 of the consumer protocol: a subscription to `plain`, and an assignment of its partition 1.
    topics, no_user_data = b"\x00\x00\x00\x00\x00\x01\x00\x05plain", b"\xff\xff\xff\xff"
    assignment = topics + b"\x00\x00\x00\x01\x00\x00\x00\x01" + no_user_data
    protocols = [{"name": "range", "metadata": topics + no_user_data}]
    timeouts = {"session_timeout_ms": SESSION_TIMEOUT_MS, "rebalance_timeout_ms": TIMEOUT_MS}
    joined = retry(
        lambda: call("JoinGroup", member_id="", protocol_type="consumer", protocols=protocols, **timeouts)
    )
    member, generation = joined.member_id, joined.generation_id
    assignments = [{"member_id": member, "assignment": assignment}]
    call("SyncGroup", member_id=member, generation_id=generation, assignments=assignments)
    return member, generation


def heartbeat(client: Client, group: str, member: str, epoch: int, **fields: Any) -> Any:
    """Sends a heartbeat in the consumer, share or streams group."""
    fields |= {"group_id": group, "member_id": member, "member_epoch": epoch}
    return client.call_coordinator(GROUP, group, *HEARTBEATS[group], **fields)


def join(writer: Writer, group: str, **fields: Any) -> None:
    """Joins the consumer, share or streams group, and sends heartbeats until the member has an assignment."""
    member, epoch = f"{group}-member", 0

    def attempt() -> None:
        nonlocal epoch
        response = heartbeat(writer.client, group, member, epoch, **(fields if epoch == 0 else {}))
        epoch = response.member_epoch
        assigned = response.get("active_tasks") or (response.get("assignment") or {}).get("topic_partitions")
        equal(bool(assigned), True, f"{response} has an assignment", NotReadyError)

    retry(attempt)
    writer.manifest.members[group] = (member, epoch)


def join_streams(writer: Writer) -> None:
    """Joins with a topology for which the coordinator creates a repartition and a changelog topic."""
    names = ["streams-repartition", "streams-changelog"]
    repartition, changelog = (
        {"name": name, "replication_factor": len(writer.client.nodes)} for name in names
    )
    subtopologies = [
        {"subtopology_id": "0", "source_topics": ["plain"], "repartition_sink_topics": names[:1]},
        {
            "subtopology_id": "1",
            "repartition_source_topics": [repartition],
            "state_changelog_topics": [changelog],
        },
    ]
    join(
        writer,
        "streams",
        rebalance_timeout_ms=TIMEOUT_MS,
        topology={"subtopologies": subtopologies},
        process_id="process",
        client_tags=[{"key": "zone", "value": "a"}],
        active_tasks=[],
        standby_tasks=[],
        warmup_tasks=[],
    )
    writer.manifest.other_topics += names


def share_start_offset(client: Client) -> int:
    """The share group's start offset in its only partition."""
    groups = [{"group_id": "share"}]
    response = client.call_coordinator(GROUP, "share", "DescribeShareGroupOffsets", 0, groups=groups)
    return int(response.groups[0].topics[0].partitions[0].start_offset)


def consume_queue(writer: Writer, acknowledgements: dict[int, int], delivery_count: int) -> None:
    """Checks that the share group's member acquires exactly these offsets, and acknowledges them."""
    client = writer.client
    leader = client.leader(QUEUE, 0)
    topic_id = client.call_flexible(leader, "Metadata", 12, topics=[{"name": QUEUE}]).topics[0].topic_id
    member = {"group_id": "share", "member_id": writer.manifest.members["share"][0]}

    def call(api: str, epoch: int, batches: list[Any], **fields: Any) -> Any:
        partitions = [{"partition_index": 0, "acknowledgement_batches": batches}]
        topics = [{"topic_id": topic_id, "partitions": partitions}]
        return client.call_flexible(
            leader, api, 1, share_session_epoch=epoch, topics=topics, **member, **fields
        )

    def acquire() -> dict[int, int]:
        response = call("ShareFetch", 0, [], max_wait_ms=500, min_bytes=1, max_records=100, batch_size=100)
        ranges = [r for topic in response.responses for r in topic.partitions[0].acquired_records]
        equal(bool(ranges), True, "the member acquired records", NotReadyError)
        return {
            offset: r.delivery_count for r in ranges for offset in range(r.first_offset, r.last_offset + 1)
        }

    equal(retry(acquire), dict.fromkeys(acknowledgements, delivery_count), "delivery counts by offset")
    batches = [
        {"first_offset": offset, "last_offset": offset, "acknowledge_types": [kind]}
        for offset, kind in acknowledgements.items()
    ]
    call("ShareAcknowledge", 1, batches)


def write(writer: Writer) -> None:
    """Creates the groups, with their configs, members and offsets."""
    client, manifest = writer.client, writer.manifest
    for group in HEARTBEATS:
        writer.set_config(GROUP_RESOURCE, group, f"{group}.session.timeout.ms", str(SESSION_TIMEOUT_MS))
    writer.set_config(GROUP_RESOURCE, "share", "share.auto.offset.reset", "earliest")
    writer.set_config(GROUP_RESOURCE, "streams", "streams.initial.rebalance.delay.ms", "0")
    writer.set_config(GROUP_RESOURCE, "streams", "streams.assignment.interval.ms", "0")
    writer.create_other_topic(QUEUE, 1)
    client.produce(QUEUE, 0, batch_of([str(offset) for offset in ACKNOWLEDGEMENTS]))

    manifest.members["classic"] = join_classic(client, "classic")
    subscription = {"subscribed_topic_names": ["plain"], "instance_id": "instance", "rack_id": "rack"}
    join(writer, "consumer", rebalance_timeout_ms=TIMEOUT_MS, topic_partitions=[], **subscription)
    join_streams(writer)
    for group, (member, epoch) in manifest.members.items():
        writer.commit(group, "plain-1", 2, member, epoch)
    join(writer, "share", subscribed_topic_names=[QUEUE])
    consume_queue(writer, ACKNOWLEDGEMENTS, delivery_count=1)
    manifest.other_topics.append("__share_group_state")
    manifest.groups |= {"classic": "consumer", "consumer": "consumer", "share": "share", "streams": "streams"}


def consume_released_records(writer: Writer) -> None:
    """Checks that the share group gets only the released records again, and accepts them."""
    consume_queue(writer, dict.fromkeys(RELEASED, ACCEPT), delivery_count=2)


def describe(client: Client) -> dict[str, Any]:
    """Each group's state, epochs, member and assignment, and the share group's start offset."""
    responses = {
        "classic": client.call_coordinator(GROUP, "classic", "DescribeGroups", 5, groups=["classic"])
    }
    for group, (api, version) in DESCRIBES.items():
        responses[group] = client.call_coordinator(GROUP, group, api, version, group_ids=[group])
    described = {f"group {group}": response.groups[0] for group, response in responses.items()}
    return described | {"start offset of the share group": share_start_offset(client)}


def check(client: Client, manifest: Manifest) -> None:
    """Checks that each member continues in its epoch or generation, without a rebalance."""
    for group, (member, epoch) in manifest.members.items():
        if group == "classic":
            fields = {"group_id": group, "member_id": member, "generation_id": epoch}
            client.call_coordinator(GROUP, group, "Heartbeat", 4, **fields)
        else:
            equal(heartbeat(client, group, member, epoch).member_epoch, epoch, f"epoch of {member}")
