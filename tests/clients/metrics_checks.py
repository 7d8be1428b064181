"""What a node tells Prometheus, read by Prometheus' own parser, while librdkafka produces and reads as a group."""

from urllib.error import HTTPError
from urllib.request import urlopen

from prometheus_client.parser import text_string_to_metric_families

from checks import DEADLINE_S, check, equal, main, topic, until
from librdkafka import create, fill, member, read, take


def get(bootstrap, path):
    """Status, kind and text of an answer."""
    try:
        with urlopen(f"http://{bootstrap}{path}", timeout=10) as answer:
            return answer.status, answer.headers["Content-Type"], answer.read().decode()
    except HTTPError as error:
        return error.code, error.headers["Content-Type"], error.read().decode()


def samples(bootstrap):
    """Every sample by name and labels."""
    status, kind, text = get(bootstrap, "/metrics")
    equal((status, kind.split(";")[0]), (200, "text/plain"), "what the page is")
    families = list(text_string_to_metric_families(text))
    equal(len(families), len({family.name for family in families}), "families")
    return {(sample.name, *sorted(sample.labels.items())): sample.value for family in families for sample in family.samples}


@check
def partitions_and_lag_are_told_as_kafka_exporter_does(bootstrap):
    name, group = topic("watched"), topic("watchers")
    create(bootstrap, name, partitions=1)
    fill(bootstrap, name, 10, 1)
    consumer = member(bootstrap, group)
    consumer.subscribe([name])
    consumer.commit(message=take(consumer, 4)[3], asynchronous=False)
    found = samples(bootstrap)
    of = (("partition", "0"), ("topic", name))
    equal(found[("kafka_topic_partition_current_offset", *of)], 10, "end")
    equal(found[("kafka_topic_partition_in_sync_replica", *of)], 1, "in sync")
    equal(found[("kafka_consumergroup_lag", ("consumergroup", group), *of)], 6, "lag")
    equal(found[("kafka_consumergroup_members", ("consumergroup", group))], 1, "members")
    consumer.close()
    members = ("kafka_consumergroup_members", ("consumergroup", group))
    until(lambda: True if samples(bootstrap)[members] == 0 else None, "a group without members")


@check
def what_goes_through_a_topic_is_counted(bootstrap):
    name = topic("through")
    admin = create(bootstrap, name, partitions=2)
    counts = ["messages_in", "bytes_in", "bytes_out", "replication_bytes_in", "replication_bytes_out"]

    def counted():
        found = samples(bootstrap)
        return [found.get((f"tidemark_topic_{count}_total", ("topic", name))) for count in counts]

    equal(counted(), [0] * 5, "a new topic")
    fill(bootstrap, name, 10, 2)
    equal([len(read(bootstrap, name, partition)) for partition in range(2)], [5, 5], "messages")
    messages, bytes_in, bytes_out, *replicated = counted()
    equal((messages, replicated), (10, [0, 0]), "messages and replication")
    equal(0 < bytes_in <= bytes_out, True, f"{bytes_in} bytes in, {bytes_out} out")
    for future in admin.delete_topics([name], operation_timeout=DEADLINE_S).values():
        future.result(DEADLINE_S)
    until(lambda: True if counted() == [None] * 5 else None, "a deleted topic is told of no more")


@check
def requests_are_timed_and_what_is_used_is_told(bootstrap):
    found = samples(bootstrap)
    bucket = ("tidemark_request_seconds_bucket", ("api", "ApiVersions"), ("le", "+Inf"))
    equal(found[bucket], found[("tidemark_request_seconds_count", ("api", "ApiVersions"))], "answers")
    for name in ["process_resident_memory_bytes", "process_cpu_seconds_total", "process_open_fds", "tidemark_appends_total"]:
        equal(found[(name,)] > 0, True, name)


@check
def health_has_pages_of_its_own(bootstrap):
    paths = ["/health", "/ready", "/metrics?x=1", "/", "/etc/passwd", "/" + "x" * 20_000]
    equal([get(bootstrap, path)[0] for path in paths], [200, 200, 200, 200, 404, 431], "answers")


if __name__ == "__main__":
    main()
