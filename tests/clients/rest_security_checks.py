"""Checks that REST has the rights of its user. The argument is a SASL_PLAINTEXT listener of a secured cluster,
on which alice may use only the topics and groups whose names begin with `alice-`."""

import base64
import os
import ssl
from typing import Any
from urllib.parse import urlencode

from checks import check, equal, main, topic, until
from rest_client import Instance, Node, fields

ANY_ACL = {"resource_type": "ANY", "pattern_type": "ANY", "operation": "ANY", "permission": "ANY"}


def admin() -> Node:
    """The super user, on the node that alice uses."""
    login = {"Authorization": "Basic " + base64.b64encode(b"admin:admin-secret").decode()}
    return Node(os.environ["SASL_SSL"].split(",")[0], login, ssl.create_default_context(cafile="ca.crt"))


def acl(name: str, **changes: str) -> dict[str, str]:
    return {"resource_type": "TOPIC", "resource_name": name, "pattern_type": "LITERAL", "principal": "User:alice",
            "host": "*", "operation": "DESCRIBE", "permission": "ALLOW", **changes}


def alice(address: str) -> Node:
    return Node(address, {"Authorization": "Basic " + base64.b64encode(b"alice:alice-secret").decode()})


@check
def allowed_topic_is_usable_on_all_leaders(address: str) -> None:
    node = alice(address)
    name = node.create("alice-rest", 3)
    node.produce(name, [{"value": n, "partition": n} for n in range(3)]).json()
    equal(node.get(f"/topics/{name}/records?metadata=none"), [0, 1, 2], "the range")
    allowed, denied = Instance(node, topic("alice-group")), Instance(node, "bob-group")
    for instance in (allowed, denied):
        instance.post("/subscription", {"topics": [name]})
    equal(len(allowed.read(3)), 3, "records")
    reply = until(lambda: reply if (reply := denied.poll()).status != 200 else None, "a denial")
    equal(reply.error(), (403, 40301), "a denied group")


@check
def denied_topic_is_denied_on_every_route(address: str) -> None:
    node = alice(address)
    instance = Instance(node, topic("alice-group"))
    instance.post("/assignments", {"partitions": [{"topic": "bob", "partition": 0}]})
    replies = [
        node.produce("bob", [{"value": 1}]),
        node.produce("bob", [{"value": 1}], "avro", value_schema='"int"'),
        node.call("POST", "/topics/bob/records", [1]),
        node.call("GET", "/topics/bob/records"),
        node.call("GET", "/topics/bob/records?format=sse"),
        node.call("GET", "/topics/bob"),
        node.call("POST", f"{node.cluster()}/topics", {"topic_name": "bob"}),
        node.call("POST", f"{node.cluster()}/topics/bob/records", {}),
        instance.poll("timeout=5000"),
    ]
    equal([reply.error() for reply in replies], [(403, 40301)] * len(replies), "the errors")
    equal(Node(address).call("GET", "/topics").status, 401, "without a login")


@check
def administration_is_denied_without_rights(address: str) -> None:
    node, root = alice(address), admin()
    cluster, name = node.cluster(), root.create("bob")
    value, changes = {"value": "1000"}, [{"name": "log.retention.ms", "value": "1000"}]
    requests: list[tuple[str, str, Any]] = [
        ("GET", "acls", None), ("POST", "acls", acl(name)), ("POST", "acls:batch", {"data": [acl(name)]}),
        ("DELETE", f"acls?{urlencode(ANY_ACL)}", None), ("GET", "brokers/-/configs", None),
        ("POST", "topics/-/configs:alter", {"data": [{"topic_name": name, "configs": changes}]}),
        ("GET", f"topics/{name}/partitions/0/offset", None), ("GET", "topics/-/partitions/-/reassignment", None),
        ("GET", f"topics/{name}/partitions/-/reassignment", None),
        ("GET", f"topics/{name}/partitions/0/reassignment", None),
    ]
    for configs in ["broker-configs", "brokers/1/configs", "brokers/2/configs"]:
        config = f"{configs}/log.retention.ms"
        requests += [("GET", configs, None), ("POST", f"{configs}:alter", {"data": changes}),
                     ("GET", config, None), ("PUT", config, value), ("DELETE", config, None)]
    for method, path, body in requests:
        equal(node.call(method, f"{cluster}/{path}", body).error(), (403, 40301), f"{method} {path}")
    result = node.call("POST", f"{cluster}/topics/{name}/records:batch", {"entries": [{"id": "a"}, {"id": "b"}]})
    equal([fields(one, "id error_code") for one in result.json(207)["failures"]], [["a", 40301], ["b", 40301]], "batch")


@check
def lists_have_only_what_the_user_may_describe(address: str) -> None:
    node, root = alice(address), admin()
    cluster, own, other = node.cluster(), node.create("alice-listed"), root.create("bob")
    root.commit(own, own, {0: 1})
    root.commit(own, other, {0: 1})
    root.commit(other, own, {0: 1})

    def listed(user: Node, path: str, field: str) -> set[str]:
        return {one[field] for one in user.get(f"{cluster}/{path}")["data"]} & {own, other}

    for path, field in [("consumer-groups", "consumer_group_id"), (f"consumer-groups/{own}/lags", "topic_name"),
                        ("topics/-/configs", "topic_name")]:
        equal((listed(root, path, field), listed(node, path, field)), ({own, other}, {own}), path)
    for suffix in ["", "/consumers", "/consumers/c", "/consumers/c/assignments", "/lags", "/lag-summary",
                   f"/consumers/c/assignments/{own}/partitions/0", f"/lags/{own}/partitions/0"]:
        equal(node.call("GET", f"{cluster}/consumer-groups/{other}{suffix}").error(), (404, 404), suffix)
    root.call("POST", f"{cluster}/acls", acl(other)).json(201)
    until(lambda: other in listed(node, "topics", "topic_name") or None, "the ACL")
    equal(listed(node, "topics/-/configs", "topic_name"), {own}, "with Describe, but without DescribeConfigs")


@check
def acls_are_created_found_enforced_and_deleted(address: str) -> None:
    node, root = alice(address), admin()
    cluster, name = root.cluster(), root.create("shared")
    acls, described = f"{cluster}/acls", f"{cluster}/topics/{name}"

    def search(**query: str) -> list[Any]:
        return list(root.get(f"{acls}?{urlencode(query)}")["data"])

    created = root.call("POST", acls, acl(name))
    equal((created.status, created.text), (201, ""), "the response")
    [found] = until(lambda: root.visit({"self": created.location})["data"] or None, "the ACL at its Location")
    equal(found, {"kind": "KafkaAcl", "metadata": {"self": created.location}, "cluster_id": found["cluster_id"],
                  **acl(name)}, "the ACL")
    until(lambda: node.call("GET", described).status == 200 or None, "the right")

    others = [acl(name[:-1], pattern_type="PREFIXED", principal="User:CN=b & c"), acl(name, resource_type="GROUP")]
    invalid = {"data": [acl(name, operation="WRITE"), acl(name, operation="ANY")]}
    equal(root.call("POST", f"{acls}:batch", invalid).error(), (400, 400), "a batch with an invalid entry")
    equal(root.call("POST", acls, acl(name, principal="alice")).error(), (400, 40002), "a principal without a type")
    root.call("POST", f"{acls}:batch", {"data": others}).json(204)
    [prefixed] = until(lambda: search(principal="User:CN=b & c") or None, "the batch")
    equal(root.visit(prefixed["metadata"])["data"], [prefixed], "the ACL at its own URL")
    equal(search(resource_type="topic", resource_name=name, pattern_type="match"), [prefixed, found], "MATCH")
    equal([one["resource_type"] for one in search(resource_name=name)], ["TOPIC", "GROUP"], "one name")

    for query in [{"resource_name": name}, {**ANY_ACL, "resource": name}]:
        equal(root.call("DELETE", f"{acls}?{urlencode(query)}").error(), (400, 400), f"the filter {query}")
    deletion = f"{acls}?{urlencode({**ANY_ACL, 'resource_name': name, 'pattern_type': 'MATCH'})}"
    deleted = root.call("DELETE", deletion).json()["data"]
    equal((len(deleted), deleted[:2]), (3, [prefixed, found]), "the deleted ACLs")
    equal(root.call("DELETE", deletion).json(), {"data": []}, "a repeated deletion")
    until(lambda: node.call("GET", described).status == 403 or None, "the end of the right")


@check
def sensitive_configs_have_no_value(_: str) -> None:
    root = admin()
    cluster, name = root.cluster(), "ssl.keystore.password"
    configs, prefixed = f"{cluster}/brokers/2/configs", f"listener.name.ssl.{name}"
    root.call("POST", f"{configs}:alter", {"data": [{"name": prefixed, "value": "store-secret"}]}).json(204)
    equal(fields(root.get(f"{configs}/{prefixed}"), "source value"), ["DYNAMIC_BROKER_CONFIG", None], prefixed)
    for path in ["brokers/-/configs", "brokers/2/configs", f"brokers/2/configs/{name}", "broker-configs"]:
        reply = root.call("GET", f"{cluster}/{path}")
        equal((reply.status, "-secret" in reply.text), (200, False), path)
    equal(fields(root.get(f"{cluster}/brokers/2/configs/{name}"), "is_sensitive value"), [True, None], name)


if __name__ == "__main__":
    main()
