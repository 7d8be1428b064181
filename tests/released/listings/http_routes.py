"""HTTP routes and their query parameters, as `PATH METHOD` and `PATH METHOD ?NAME`. `{}` is a path parameter.

The broker generates `/openapi.json` from its router. That document omits the console, and the methods HEAD
and OPTIONS, so the caller names candidates, and a request decides.
"""

import json
import re
from pathlib import Path

from cluster.client import Client, equal


def without_names(path: str) -> str:
    """Removes the names of the path parameters, on which no client depends."""
    return re.sub(r"\{.*?\}", "{}", path)


def is_served(client: Client, route: str) -> bool:
    """Whether a request reaches a handler. A console handler may itself respond with 404."""
    path, method = route.split()
    status, body = client.http(1, method, path.replace("{}", "0"))
    if status == 404:
        return path.startswith("/console/") and "The console has no page at this address" not in body
    return status != 405


def listing(client: Client, candidates: set[str]) -> set[str]:
    """The routes of node 1."""
    lines = set()
    for path, operations in json.loads(client.http(1, "GET", "/openapi.json")[1])["paths"].items():
        for method, operation in operations.items():
            route = f"{without_names(path)} {method.upper()}"
            lines |= {
                route,
                *(f"{route} ?{p['name']}" for p in operation["parameters"] if p["in"] == "query"),
            }
    for route in ("/missing GET", "/console/missing GET", "/console/missing POST", "/console/quorum POST"):
        equal(is_served(client, route), False, f"{route} is served")
    return lines | {route for route in candidates - lines if "?" not in route and is_served(client, route)}


def candidates_in_source(source: Path) -> set[str]:
    """Each path in the console's source code, and the other methods of the monitoring pages."""
    files = [
        path for path in (source / "broker/console/src").rglob("*.rs") if not path.stem.endswith("_test")
    ]
    paths = {path for file in files for path in re.findall(r'"(/console(?:/[\w{}-]+)*)"', file.read_text())}
    console = {f"{without_names(path)} {method}" for path in paths for method in ("GET", "POST")}
    return console | {
        f"/{page} {method}" for page in ("health", "ready", "metrics") for method in ("HEAD", "OPTIONS")
    }
