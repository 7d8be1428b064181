"""SCRAM users and ACLs."""

import hashlib
from functools import partial
from typing import Any

from cluster.client import TIMEOUT_S, Client, equal, retry
from confluent_kafka.admin import AdminClient

# The size of the hash -> Kafka's id of the SCRAM mechanism.
MECHANISMS = {256: 1, 512: 2}
ITERATIONS = 4096

# Kafka's ids of resource types, pattern types, operations and permission types. ANY is valid for each.
ANY = 1
TOPIC, GROUP, TRANSACTIONAL_ID = 2, 3, 5
LITERAL, PREFIXED = 3, 4
ALL, READ, WRITE = 2, 3, 4
DENY, ALLOW = 2, 3
ANY_ACL = dict.fromkeys(["resource_type_filter", "pattern_type_filter", "operation", "permission_type"], ANY)


def password_of(user: str) -> str:
    """A user's password."""
    return f"{user}-password"


def add_user(client: Client, user: str, bits: int) -> None:
    """Adds a credential for SCRAM-SHA-256 or SCRAM-SHA-512."""
    salt = f"the salt of {user}".encode()
    salted = hashlib.pbkdf2_hmac(f"sha{bits}", password_of(user).encode(), salt, ITERATIONS)
    credential = {"name": user, "mechanism": MECHANISMS[bits], "iterations": ITERATIONS}
    credential |= {"salt": salt.hex(), "salted_password": salted.hex()}
    client.call_flexible(client.bootstrap, "AlterUserScramCredentials", 0, upsertions=[credential])


def add_acl(client: Client, user: str, permission: int, operation: int, resource: int, name: str) -> None:
    """Adds an ACL. A name that ends with `*` is a prefix, unless it is the wildcard itself."""
    prefix = name[:-1] if name.endswith("*") else ""
    acl = {
        "resource_type": resource,
        "resource_name": prefix or name,
        "resource_pattern_type": PREFIXED if prefix else LITERAL,
        "principal": f"User:{user}",
        "host": "*",
        "operation": operation,
        "permission_type": permission,
    }
    client.call_flexible(client.bootstrap, "CreateAcls", 3, creations=[acl])


def write(client: Client) -> None:
    """Leaves two users with ACLs, a deleted user and a deleted ACL."""
    for user, bits in [("alice", 256), ("alice", 512), ("bob", 512), ("removed", 256)]:
        add_user(client, user, bits)
    deletions = [{"name": "removed", "mechanism": MECHANISMS[256]}]
    client.call_flexible(client.bootstrap, "AlterUserScramCredentials", 0, deletions=deletions)
    add_acl(client, "alice", ALLOW, READ, TOPIC, "plain")
    add_acl(client, "alice", ALLOW, READ, TOPIC, "trimmed")
    add_acl(client, "alice", ALLOW, READ, GROUP, "*")
    add_acl(client, "bob", ALLOW, WRITE, TOPIC, "co*")
    add_acl(client, "bob", DENY, ALL, TOPIC, "compacted")
    add_acl(client, "bob", ALLOW, WRITE, TRANSACTIONAL_ID, "bob-*")
    filters = [{**ANY_ACL, "resource_name_filter": "trimmed"}]
    client.call_flexible(client.bootstrap, "DeleteAcls", 3, filters=filters)


def describe(client: Client) -> dict[str, Any]:
    """Each node's users and ACLs."""
    described = {}
    for node in client.nodes:
        users = retry(partial(client.call_flexible, node, "DescribeUserScramCredentials", 0)).results
        described[f"users on node {node}"] = {user.user: user.credential_infos for user in users}
        resources = client.call_flexible(node, "DescribeAcls", 3, **ANY_ACL).resources
        described[f"ACLs on node {node}"] = {f"{r.resource_type}/{r.resource_name}": r for r in resources}
    return described


def login(addresses: list[str], user: str, bits: int) -> dict[str, Any]:
    """The settings with which librdkafka logs in as a user."""
    return {
        "bootstrap.servers": ",".join(addresses),
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": f"SCRAM-SHA-{bits}",
        "sasl.username": user,
        "sasl.password": password_of(user),
        "log_level": 2,
    }


def check(client: Client) -> None:
    """Checks that each credential logs in, and that the ACLs decide which topics its user may describe."""
    for user, bits, allowed in [("alice", 256, "plain"), ("alice", 512, "plain"), ("bob", 512, "codecs")]:
        admin = AdminClient(login(list(client.addresses.values()), user, bits))
        equal(
            list(admin.list_topics(timeout=TIMEOUT_S).topics), [allowed], f"topics that {user} may describe"
        )
