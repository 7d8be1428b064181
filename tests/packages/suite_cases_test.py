"""The tests that test_pytest_suites.py runs with a shared cluster. Some of them must fail."""

import json
import os
import subprocess
import sys
import time
import unittest
from urllib.request import ProxyHandler, build_opener

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, ConfigResource

# Markup, and characters that a terminal interprets or that XML cannot contain.
CLIENT_ID = "<b>&\x1b[31m\x01"


def produce(topic, count=1, **config):
    config = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "log_level": 0, **config}
    producer = Producer(config)
    for number in range(count):
        producer.produce(topic, f"{os.environ['PYTEST_CURRENT_TEST']} {number}")
        assert producer.flush(100) == 0


def write_a_duplicate(cluster, topic="orders", **config):
    cluster.inject("lose-response", on="produce-response", topic=topic)
    produce(topic, **config)


def config_of(cluster, kind, name, key):
    admin = AdminClient(cluster.client_config())
    (described,) = admin.describe_configs([ConfigResource(kind, name)]).values()
    return described.result(60)[key].value


def states():
    """The states of the run's faults, without a fixture of the plugin."""
    with build_opener(ProxyHandler({})).open(f"{os.environ['TIDEMARK_SIM_URL']}/faults") as response:
        return [fault["state"] for fault in json.load(response)]


@pytest.fixture(scope="session")
def servers(tidemark_session):
    return tidemark_session.bootstrap_servers


@pytest.fixture
def without_faults():
    """Sends records in its setup and in its teardown, and checks that they meet no fault."""
    before = states().count("injected")
    produce("fixtures", 3)
    assert states().count("injected") == before
    yield
    assert "waiting" not in states()
    before = states().count("injected")
    produce("fixtures", 3)
    assert states().count("injected") == before


class TestSession:
    def test_a_finding(self, servers, tidemark):
        assert tidemark.bootstrap_servers == servers == os.environ["KAFKA_BOOTSTRAP_SERVERS"]
        write_a_duplicate(tidemark, **{"client.id": CLIENT_ID})
        assert [finding["name"] for finding in tidemark.findings()] == ["duplicates"]

    def test_an_unmet_fault(self, tidemark):
        assert (tidemark.faults(), tidemark.findings()) == ([], [])
        tidemark.inject("kill-broker", on="produce", topic="misspelt")

    @pytest.mark.tidemark(seeds=[2, 5], faults="lose-response", topics="orders")
    def test_seeds(self, servers, without_faults, request):
        assert request.node.name == f"test_seeds[seed{os.environ['TIDEMARK_SIM_SEED']}]"
        produce("orders", **{"enable.idempotence": True})

    def test_the_ini_options(self, tidemark_session):
        assert config_of(tidemark_session, "topic", "users", "cleanup.policy") == "compact"
        assert config_of(tidemark_session, "broker", "1", "num.partitions") == "2"

    @pytest.mark.tidemark(topic_configs={"events": {"retention.ms": 1234567}}, sasl="ada:secret", tls=True)
    def test_a_cluster_of_its_own(self, tidemark):
        config = tidemark.client_config()
        assert (config["security.protocol"], config["sasl.username"]) == ("SASL_SSL", "ada")
        assert os.environ["KAFKA_SSL_CA_LOCATION"] == config["ssl.ca.location"]
        assert config_of(tidemark, "topic", "events", "retention.ms") == "1234567"

    def test_the_session_is_restored(self, servers):
        assert os.environ["KAFKA_BOOTSTRAP_SERVERS"] == servers
        assert "KAFKA_SASL_USERNAME" not in os.environ


class TestNotStrict:
    def lose_a_record(self, cluster):
        cluster.inject("power-loss", on="produce", topic="orders")
        produce("orders", acks=1)
        # The next leader takes these, so the log has certainly lost the first record.
        time.sleep(0.2)
        produce("orders", 2)

    def test_lost(self, tidemark):
        self.lose_a_record(tidemark)

    @pytest.mark.tidemark(allow="lost_records")
    def test_allowed(self, tidemark):
        self.lose_a_record(tidemark)


@pytest.mark.usefixtures("tidemark_session")
class TestStrict:
    @pytest.mark.tidemark(allow="duplicates:orders")
    def test_allowed(self, tidemark):
        write_a_duplicate(tidemark)

    @pytest.mark.tidemark(allow="duplicates:users")
    def test_a_finding(self, tidemark):
        write_a_duplicate(tidemark)

    def test_an_unmet_fault(self, tidemark):
        tidemark.inject("lose-response", on="produce", topic="misspelt")

    @pytest.mark.tidemark(seeds=[3], faults="move-leader")
    def test_an_assertion(self):
        produce("orders", **{"enable.idempotence": True})
        raise AssertionError("the total is wrong")

    @pytest.mark.tidemark(config={"num.partitions": 7})
    def test_another_config(self):
        pass

    @pytest.mark.tidemark(faults="no-such-fault")
    def test_an_unknown_fault(self):
        pass

    def test_after_the_failures(self, tidemark):
        produce("orders")
        assert (tidemark.faults(), tidemark.findings()) == ([], [])


class TestLateFinding:
    def test_drops_a_record(self, tidemark_session):
        tidemark_session.inject("cut-network", on="produce", topic="orders")
        producer = Producer({**tidemark_session.client_config(), "message.timeout.ms": 1500, "log_level": 0})
        producer.produce("orders", "never delivered")
        assert producer.flush(100) == 0

    def test_last(self, tidemark_session):
        produce("orders")


class TestLateHint:
    def test_leaves_a_transaction_open(self, tidemark_session):
        producer = Producer({**tidemark_session.client_config(), "transactional.id": "open"})
        producer.init_transactions(60)
        producer.begin_transaction()
        producer.produce("orders", "never committed")
        assert producer.flush(100) == 0


class TestOwnCluster:
    @pytest.mark.tidemark(strict=True, allow=["duplicates"], topics="orders")
    def test_allowed(self, tidemark):
        write_a_duplicate(tidemark)

    @pytest.mark.parametrize("strict", [False, pytest.param(True, marks=pytest.mark.tidemark(strict=True))])
    def test_an_unmet_fault(self, tidemark, strict):
        tidemark.inject("lose-response", on="produce", topic="misspelt")
        produce("orders")

    def test_an_assertion(self, tidemark):
        write_a_duplicate(tidemark, **{"client.id": CLIENT_ID})
        raise AssertionError("the total is wrong")


@pytest.mark.tidemark(strict=True)
class TestKnownBugs:
    @pytest.mark.xfail(strict=True)
    def test_a_finding(self, tidemark):
        write_a_duplicate(tidemark)

    @pytest.mark.xfail
    def test_an_assertion(self, tidemark):
        write_a_duplicate(tidemark)
        raise AssertionError("the total is wrong")


class TestParameters:
    @pytest.mark.parametrize("count", [1])
    def test_one(self, count):
        produce("orders", count, **{"enable.idempotence": True})

    @pytest.mark.parametrize("count", [1, 2])
    def test_one_or_two(self, count):
        produce("orders", count, **{"enable.idempotence": True})


class TestUnchanged:
    """These tests do not use the plugin."""

    def test_first(self, without_faults):
        produce("orders", 2, **{"enable.idempotence": True})

    def test_starts_pytest(self):
        inner = [sys.executable, "-m", "pytest", "--junitxml=inner.xml", f"{__file__}::test_inner"]
        subprocess.run(inner, check=True)

    @pytest.mark.tidemark(topics="ignored")
    def test_last(self):
        produce("orders", 2, **{"enable.idempotence": True})


class UnitTest(unittest.TestCase):
    def test_subtests(self):
        with self.subTest("a subtest does not end the test"):
            pass
        produce("orders", **{"enable.idempotence": True})


def test_inner():
    pass


def test_a_fixed_port(tidemark):
    tidemark.inject("kill-broker", broker=1, ms=60_000)
    config = {**tidemark.client_config(), "bootstrap.servers": f"localhost:{os.environ['PORT']}"}
    assert config["security.protocol"] == "SASL_SSL"
    assert AdminClient(config).list_topics(timeout=30).brokers
