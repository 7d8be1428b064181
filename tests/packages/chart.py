"""Renders the Helm chart without a Kubernetes cluster."""

import base64
import json
import shutil
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import yaml
from containers import ROOT, run

CHART = ROOT / "deploy/helm/tidemark"
RELEASED_CHART = Path(__file__).with_name("chart-7257aa88.tgz")
SECURE = ["tls.enabled=true", "sasl.enabled=true"]
OPEN = ["tls.enabled=false", "sasl.enabled=false"]
EXTERNAL = ["external.enabled=true", "external.domain=kafka.example"]

Object = dict[str, Any]
Objects = dict[tuple[str, str], Object]

# Replaces the chart's only call of `lookup` with one that reads the objects from a file.
LOOKUP = """
{{- define "tidemark.lookup" -}}
{{- $objects := get ((first .).Files.Get "installed.json" | fromJson) (index . 2) | default dict -}}
{{ if index . 3 }}{{ get $objects (index . 3) | default dict | toJson }}
{{- else }}{{ dict "items" (values $objects) | toJson }}{{ end }}
{{- end -}}
"""


def options(values: Iterable[str]) -> list[str]:
    """Helm's options for `NAME=VALUE` pairs. Other options are unchanged."""
    return [value if value.startswith("--") else f"--set={value}" for value in values]


def helm(*arguments: str | Path) -> str:
    return run("helm", "--kubeconfig=/dev/null", "--namespace=data", *arguments)


def render(*values: str, chart: Path = CHART) -> Objects:
    """Renders a release that has TLS or SASL only if the values say so."""
    return render_with_defaults(*OPEN, *values, chart=chart)


def render_with_defaults(*values: str, chart: Path = CHART) -> Objects:
    text = helm("template", "tidemark", chart, "--kube-version=1.35.0", *options(values))
    return {(it["kind"], it["metadata"]["name"]): it for it in yaml.load_all(text, yaml.CSafeLoader) if it}


def render_upgrade(installed: Objects, *values: str) -> Objects:
    """Renders the chart as if the namespace had these objects. The revision is 1."""
    by_kind: dict[str, dict[str, Object]] = {}
    for (kind, name), it in installed.items():
        by_kind.setdefault(kind, {})[name] = it
    with tempfile.TemporaryDirectory() as directory:
        chart = Path(shutil.copytree(CHART, f"{directory}/tidemark"))
        (chart / "templates/_lookup.tpl").write_text(LOOKUP)
        (chart / "installed.json").write_text(json.dumps(by_kind))
        return render_with_defaults(*values, chart=chart)


def pod_spec(objects: Objects) -> Object:
    return objects["StatefulSet", "tidemark"]["spec"]["template"]["spec"]


def settings(objects: Objects) -> dict[str, str]:
    lines = objects["ConfigMap", "tidemark"]["data"]["server.properties"].splitlines()
    return dict(line.split("=", 1) for line in lines)


def secret(objects: Objects, name: str) -> dict[str, str]:
    return {key: base64.b64decode(value).decode() for key, value in objects["Secret", name]["data"].items()}
