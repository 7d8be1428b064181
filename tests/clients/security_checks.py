"""confluent-kafka and kafka-python against the cluster of tests/security/server.properties.

The script runs in the directory of the keystores. The environment variables SASL_SSL, SSL and SASL_PLAINTEXT have
the addresses of the listeners, so the checks ignore their argument.
"""

import logging
import os
import socket
import struct
import time
from collections.abc import Callable
from logging.handlers import BufferingHandler
from pathlib import Path
from typing import Any

import kafka
from checks import DEADLINE_S, check, equal, main, topic, until
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer
from confluent_kafka import admin as rd
from confluent_kafka.cimpl import NewTopic
from kafka.errors import TopicAuthorizationFailedError
from kafka.net.sasl.oauth import AbstractTokenProvider

Config = dict[str, Any]

# "SSL" stands for a client certificate.
MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "SSL"]
VALUES = [b"one", b"two", os.urandom(200_000)]


def rd_config(mechanism: str, user: str = "alice", secret: str = "", listener: str = "SASL_SSL") -> Config:
    """`secret` replaces the password, or names another token or certificate."""
    login: Config = {"sasl.mechanism": mechanism}
    if mechanism == "SSL":
        listener, stem = "SSL", secret or user
        login = {"ssl.certificate.location": f"{stem}.crt", "ssl.key.location": f"{stem}.key"}
    elif mechanism == "OAUTHBEARER":
        login["oauth_cb"] = lambda _: (Path(f"{secret or user}.jwt").read_text(), time.time() + 3600)
    else:
        login |= {"sasl.username": user, "sasl.password": secret or f"{user}-secret"}
    return login | {"bootstrap.servers": os.environ[listener], "security.protocol": listener, "ssl.ca.location": "ca.crt"}


def rd_admin(user: str = "admin") -> rd.AdminClient:
    return rd.AdminClient(rd_config("SCRAM-SHA-512", user))


def rd_send(producer: Producer, name: str, values: list[bytes]) -> list[int | None]:
    """The error code of each record."""
    codes: list[int | None] = []
    for value in values:
        try:
            producer.produce(name, value, on_delivery=lambda error, _: codes.append(error.code() if error else None))
        except KafkaException as rejected:
            # librdkafka rejects the record at once if the topic's metadata error has already arrived.
            codes.append(rejected.args[0].code())
    producer.flush(DEADLINE_S)
    return codes


def rd_read(config: Config, name: str, count: int) -> list[bytes | None]:
    consumer = Consumer(config | {"group.id": topic("alice-group"), "auto.offset.reset": "earliest"})
    consumer.subscribe([name])
    values = [until(lambda: consumer.poll(0.1), name).value() for _ in range(count)]
    consumer.commit(asynchronous=False)
    consumer.close()
    return values


def rd_login_error(config: Config) -> str:
    errors: list[KafkaError] = []
    producer = Producer(config | {"error_cb": errors.append, "log_level": 0})

    def first_error() -> str | None:
        producer.poll(0.1)
        return errors[0].str() if errors else None

    return until(first_error, "a failed login")


def contains(text: str, wanted: str) -> None:
    equal(wanted in text, True, f"{wanted!r} in {text!r}")


@check
def create_acls(_: str) -> None:
    admin = rd_admin()
    prefixed, allow = rd.ResourcePatternType.PREFIXED, rd.AclPermissionType.ALLOW
    kinds = [rd.ResourceType.TOPIC, rd.ResourceType.GROUP]
    acls = [rd.AclBinding(kind, "alice-", prefixed, "User:alice", "*", rd.AclOperation.ALL, allow) for kind in kinds]
    for future in admin.create_acls(acls).values():
        future.result(DEADLINE_S)


@check
def librdkafka_uses_every_mechanism(_: str) -> None:
    for mechanism in MECHANISMS:
        name, producer = topic("alice-librdkafka"), Producer(rd_config(mechanism))
        equal(rd_send(producer, name, VALUES), [None] * len(VALUES), mechanism)
        equal(rd_read(rd_config(mechanism), name, len(VALUES)), VALUES, mechanism)
        equal(rd_send(producer, "bob", [b"x"]), [KafkaError.TOPIC_AUTHORIZATION_FAILED], mechanism)


@check
def librdkafka_reports_failed_logins(_: str) -> None:
    scram = "Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256"
    for config, message in [
        (rd_config("PLAIN", secret="wrong-secret"), "Authentication failed: Invalid username or password"),
        (rd_config("SCRAM-SHA-256", secret="wrong-secret"), scram),
        (rd_config("SCRAM-SHA-256", user="mallory"), scram),
        (rd_config("SCRAM-SHA-512", listener="SASL_PLAINTEXT"), "mechanisms: PLAIN,SCRAM-SHA-256"),
        (rd_config("OAUTHBEARER", secret="expired"), "invalid_token"),
        (rd_config("OAUTHBEARER", secret="other-audience"), "invalid_token"),
        (rd_config("SSL", secret="expired"), "certificate expired"),
    ]:
        contains(rd_login_error(config), message)


class TokenFile(AbstractTokenProvider):
    def token(self) -> str:
        return Path("alice.jwt").read_text()


def python_config(mechanism: str, listener: str = "SASL_SSL") -> Config:
    login: Config = {"sasl_mechanism": mechanism}
    if mechanism == "SSL":
        listener, login = "SSL", {"ssl_certfile": "alice.crt", "ssl_keyfile": "alice.key"}
    elif mechanism == "OAUTHBEARER":
        login["sasl_oauth_token_provider"] = TokenFile()
    else:
        login |= {"sasl_plain_username": "alice", "sasl_plain_password": "alice-secret"}
    return login | {"bootstrap_servers": os.environ[listener], "security_protocol": listener, "ssl_cafile": "ca.crt"}


@check
def kafka_python_uses_every_mechanism(_: str) -> None:
    for mechanism in MECHANISMS:
        name, config = topic("alice-python"), python_config(mechanism)
        producer = kafka.KafkaProducer(**config)
        equal([producer.send(name, value).get(DEADLINE_S).offset for value in VALUES], [0, 1, 2], mechanism)
        try:
            producer.send("bob", b"x").get(DEADLINE_S)
            raise AssertionError(f"{mechanism}: alice wrote to another user's topic")
        except TopicAuthorizationFailedError:
            producer.close()
        consumer = kafka.KafkaConsumer(
            name, group_id=name, auto_offset_reset="earliest", consumer_timeout_ms=DEADLINE_S * 1000, **config
        )
        equal([next(consumer).value for _ in VALUES], VALUES, mechanism)
        consumer.close()


def capture(logger: logging.Logger) -> BufferingHandler:
    log = BufferingHandler(capacity=1_000_000)
    logger.addHandler(log)
    logger.setLevel(logging.DEBUG)
    return log


def send_until_logged_twice(logger: logging.Logger, text: str, send: Callable[[], None]) -> None:
    log = capture(logger)

    def logged_twice() -> bool | None:
        send()
        time.sleep(0.05)
        return sum(text in record.getMessage() for record in log.buffer) >= 2 or None

    until(logged_twice, text)
    send()
    equal([record.getMessage() for record in log.buffer if "authentication failed" in record.getMessage().lower()], [], text)


@check
def python_clients_reauthenticate(_: str) -> None:
    name, logger = topic("alice-reauthentication"), logging.getLogger("librdkafka")
    config = rd_config("SCRAM-SHA-256", listener="SASL_PLAINTEXT") | {"debug": "broker", "logger": logger}
    producer = Producer(config)
    send_until_logged_twice(logger, "-> REAUTH", lambda: equal(rd_send(producer, name, [b"x"]), [None], name))

    other = kafka.KafkaProducer(**python_config("PLAIN", "SASL_PLAINTEXT"))
    logger = logging.getLogger("kafka.net.connection")
    send_until_logged_twice(logger, "Beginning SASL re-auth", lambda: other.send(name, b"x").get(DEADLINE_S))
    other.close()


@check
def expired_session_is_closed(_: str) -> None:
    """Stock clients re-authenticate in time, so this check writes its own requests."""
    host, port = os.environ["SASL_PLAINTEXT"].split(":")
    with socket.create_connection((host, int(port)), DEADLINE_S) as connection:
        responses = connection.makefile("rb")

        def call(api: int, version: int, body: bytes) -> bytes:
            connection.sendall(struct.pack(">ihhih", 10 + len(body), api, version, 0, -1) + body)
            return responses.read(int.from_bytes(responses.read(4), "big"))[4:]

        login, no_topics = b"\0alice\0alice-secret", bytes(4)
        equal(call(17, 1, b"\0\5PLAIN")[:2], bytes(2), "the error of SaslHandshake")
        response = call(36, 1, struct.pack(">i", len(login)) + login)
        equal((response[:2], int.from_bytes(response[-8:], "big")), (bytes(2), 2000), "the error and the lifetime")
        equal(host.encode() in call(3, 1, no_topics), True, "Metadata during the session")
        time.sleep(2.1)
        equal(call(3, 1, no_topics), b"", "Metadata after the session")


@check
def kafka_python_uses_handshake_v0(_: str) -> None:
    name, log = topic("alice-old"), capture(logging.getLogger("kafka"))
    equal(rd_send(Producer(rd_config("PLAIN")), name, [b"x"]), [None], name)
    for mechanism in ["PLAIN", "SCRAM-SHA-512", "OAUTHBEARER"]:
        consumer = kafka.KafkaConsumer(api_version=(0, 10, 0), **python_config(mechanism))
        equal(name in consumer.topics(), True, mechanism)
        consumer.close()
    sent = "\n".join(record.getMessage() for record in log.buffer)
    equal(["SaslBytesRequest" in sent, "SaslAuthenticateRequest" in sent], [True, False], "tokens without a header")


@check
def scram_user_logs_in_until_it_is_deleted(_: str) -> None:
    admin, mechanism = rd_admin(), rd.ScramMechanism.SCRAM_SHA_256
    created = rd.UserScramCredentialUpsertion("carol", rd.ScramCredentialInfo(mechanism, 5000), b"carol-secret")
    admin.alter_user_scram_credentials([created])["carol"].result(DEADLINE_S)
    config = rd_config("SCRAM-SHA-256", "carol")
    equal(Producer(config).list_topics(timeout=DEADLINE_S).topics, {}, "the topics of a user without ACLs")
    admin.alter_user_scram_credentials([rd.UserScramCredentialDeletion("carol", mechanism)])["carol"].result(DEADLINE_S)

    def is_rejected() -> bool | None:
        errors: list[KafkaError] = []
        producer = Producer(config | {"error_cb": errors.append, "log_level": 0})
        producer.poll(2)
        return any("invalid credentials" in error.str() for error in errors) or None

    until(is_rejected, "the deleted user is rejected")


@check
def create_replicated_topic(_: str) -> None:
    """Brokers forward CreateTopics to the controller, which must authorize alice and not the broker."""
    alice = rd_admin("alice")

    def create(name: str) -> int | None:
        try:
            alice.create_topics([NewTopic(name, 3, 3, config={"min.insync.replicas": "2"})])[name].result(DEADLINE_S)
            return None
        except KafkaException as error:
            return error.args[0].code()

    equal([create("alice-replicated"), create("bob")], [None, KafkaError.TOPIC_AUTHORIZATION_FAILED], "CreateTopics")


@check
def append_to_replicated_topic(_: str) -> None:
    producer = Producer(rd_config("SCRAM-SHA-256") | {"enable.idempotence": True, "sticky.partitioning.linger.ms": 0})
    equal(rd_send(producer, "alice-replicated", [b"x"] * 30), [None] * 30, "acks=all")


@check
def all_replicas_are_in_sync(_: str) -> None:
    alice = rd_admin("alice")

    def in_sync() -> bool | None:
        time.sleep(0.1)
        partitions = alice.list_topics("alice-replicated", DEADLINE_S).topics["alice-replicated"].partitions
        return [len(partition.isrs) for partition in partitions.values()] == [3, 3, 3] or None

    until(in_sync, "three replicas in each ISR")


@check
def read_two_appends(_: str) -> None:
    equal(rd_read(rd_config("SSL"), "alice-replicated", 60), [b"x"] * 60, "the records")


if __name__ == "__main__":
    main()
