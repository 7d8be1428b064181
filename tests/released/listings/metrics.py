"""Metrics, as `NAME TYPE`, and their labels, as `NAME TYPE LABEL`."""

import http.client
import re
import ssl
from collections.abc import Iterator
from contextlib import closing

from cluster.client import TIMEOUT_S, Client, basic_authorization

from listings.program import Program


def parse(text: str) -> Iterator[str]:
    """The lines for a response of `/metrics`."""
    family = ""
    for line in text.splitlines():
        if line.startswith("# TYPE "):
            family = line.removeprefix("# TYPE ")
        elif not line.startswith("#"):
            yield family
            yield from (f"{family} {label}" for label in re.findall(r'[{,](\w+)="', line))


def scrape_secured_node(program: Program) -> str:
    """The metrics of a node with TLS, which include those of its certificates."""
    with program.local_cluster("--secure --nodes 1") as (address,):
        files = program.directory / "tidemark-cluster/security"
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(files / "ca.pem")
        authorization = basic_authorization("admin", (files / "admin.password").read_text().strip())
        with closing(http.client.HTTPSConnection(address, timeout=TIMEOUT_S, context=context)) as connection:
            connection.request("GET", "/metrics", headers={"Authorization": authorization})
            return connection.getresponse().read().decode()


def listing(program: Program, client: Client) -> set[str]:
    """The metrics that have a sample on some node."""
    responses = [client.http(node, "GET", "/metrics")[1] for node in client.nodes]
    responses.append(scrape_secured_node(program.in_new_directory()))
    return {line for response in responses for line in parse(response)}
