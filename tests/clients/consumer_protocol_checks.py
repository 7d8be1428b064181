"""Consumer groups of KIP-848 with confluent-kafka (librdkafka). A short heartbeat interval makes them fast."""

from checks import DEADLINE_S, check, equal, main, topic, until
from confluent_kafka import Consumer, ConsumerGroupType, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient
from librdkafka import CLOSE_IDLE, create, fill, member, producer, take


def join(bootstrap: str, group: str, topics: list[str], config: dict[str, str] | None = None) -> Consumer:
    """A member that uses the consumer protocol."""
    fixed = {"bootstrap.servers": bootstrap, "group.id": group, "group.protocol": "consumer"}
    fixed |= {"auto.offset.reset": "earliest", "enable.auto.commit": "false"}
    consumer = Consumer(fixed | (config or {}))
    consumer.subscribe(topics)
    return consumer


def shares(sizes: list[int], *consumers: Consumer) -> list[list[tuple[str, int]]]:
    """Polls until the members own these numbers of partitions. Fails if a partition ever has two owners."""

    def probe() -> list[list[tuple[str, int]]] | None:
        for consumer in consumers:
            message = consumer.poll(0.02)
            if message is not None and message.error():
                raise KafkaException(message.error())
        owned = [sorted((at.topic, at.partition) for at in consumer.assignment()) for consumer in consumers]
        equal(len({at for share in owned for at in share}), sum(map(len, owned)), f"distinct partitions of {owned}")
        return owned if sorted(map(len, owned)) == sizes else None

    return until(probe, f"shares of {sizes}")


def group_type(admin: AdminClient, group: str) -> ConsumerGroupType:
    return admin.describe_consumer_groups([group])[group].result(DEADLINE_S).type


@check
def members_share_partitions_with_each_assignor(bootstrap: str) -> None:
    name = topic("shared")
    admin = create(bootstrap, name, partitions=5)
    for assignor in ["uniform", "range"]:
        group = topic("group")
        one = join(bootstrap, group, [name], {"group.remote.assignor": assignor})
        shares([5], one)
        two = join(bootstrap, group, [name], {"group.remote.assignor": assignor})
        shares([2, 3], one, two)
        described = admin.describe_consumer_groups([group])[group].result(DEADLINE_S)
        equal((described.partition_assignor, len(described.members)), (assignor, 2), "the description")
        two.close()
        shares([5], one)
        one.close()
        admin.delete_consumer_groups([group])[group].result(DEADLINE_S)


@check
def static_member_resumes_at_offsets_from_a_transaction(bootstrap: str) -> None:
    name, group = topic("resumed"), topic("group")
    create(bootstrap, name)
    fill(bootstrap, name, 10, 1)
    first = join(bootstrap, group, [name], {"group.instance.id": "one"})
    take(first, 4)
    writer = producer(bootstrap, transactional_id=group, **CLOSE_IDLE)
    writer.init_transactions(DEADLINE_S)
    writer.begin_transaction()
    writer.send_offsets_to_transaction([TopicPartition(name, 0, 4)], first.consumer_group_metadata(), DEADLINE_S)
    writer.commit_transaction(DEADLINE_S)
    first.close()
    second = join(bootstrap, group, [name], {"group.instance.id": "one"})
    equal([message.offset() for message in take(second, 6)], list(range(4, 10)), "offsets")
    second.commit(asynchronous=False)
    equal(second.committed([TopicPartition(name, 0)], DEADLINE_S)[0].offset, 10, "the committed offset")
    second.close()


@check
def regex_finds_topics_that_are_created_later(bootstrap: str) -> None:
    prefix = topic("matched")
    create(bootstrap, f"{prefix}-a")
    create(bootstrap, f"not-{prefix}")
    consumer = join(bootstrap, topic("group"), [f"^{prefix}-.*"])
    shares([1], consumer)
    create(bootstrap, f"{prefix}-b")
    equal(shares([2], consumer), [[(f"{prefix}-a", 0), (f"{prefix}-b", 0)]], "partitions")
    consumer.close()


@check
def classic_group_is_upgraded_and_downgraded_while_it_reads(bootstrap: str) -> None:
    name = topic("converted")
    admin = create(bootstrap, name, partitions=4)
    for strategy in ["range", "cooperative-sticky"]:
        group = topic("group")
        old = member(bootstrap, group, partition_assignment_strategy=strategy)
        old.subscribe([name])
        shares([4], old)
        new = join(bootstrap, group, [name])
        shares([2, 2], old, new)
        equal(group_type(admin, group), ConsumerGroupType.CONSUMER, "the type after the upgrade")
        new.close()
        shares([4], old)
        equal(group_type(admin, group), ConsumerGroupType.CLASSIC, "the type after the downgrade")
        old.close()


main()
