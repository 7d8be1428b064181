"""Kubernetes' API server and controllers on loopback. There is no kubelet, so tests set the pods' states."""

import json
import secrets
import socket
import ssl
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

from containers import eventually, run

CONTROLLERS = "statefulset,disruption,serviceaccount,endpointslice"


def free_ports(count: int) -> list[int]:
    servers = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [server.getsockname()[1] for server in servers]
    for server in servers:
        server.close()
    return ports


class ControlPlane:
    """Runs until the end of the test class."""

    def __init__(self, tests: type[unittest.TestCase]) -> None:
        self.tests = tests
        self.directory = Path(tests.enterClassContext(tempfile.TemporaryDirectory(prefix="tidemark-kubernetes-")))
        etcd_port, peer_port, self.port = free_ports(3)
        etcd, peer = f"http://127.0.0.1:{etcd_port}", f"http://127.0.0.1:{peer_port}"
        self.token = secrets.token_hex(16)
        self.certificate, key = self.directory / "server.crt", self.directory / "server.key"
        name = ["-subj", "/CN=kubernetes", "-addext", "subjectAltName=IP:127.0.0.1"]
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", *name, "-keyout", key, "-out", self.certificate)
        (self.directory / "tokens.csv").write_text(f"{self.token},admin,admin,system:masters\n")
        self.kubeconfig = self.directory / "kubeconfig"
        cluster = {"server": f"https://127.0.0.1:{self.port}", "certificate-authority": str(self.certificate)}
        kubeconfig = {
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(json.dumps(kubeconfig))

        self.start(
            "etcd", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}", f"--listen-peer-urls={peer}"
        )
        self.start(
            "kube-apiserver",
            f"--etcd-servers={etcd}",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            f"--secure-port={self.port}",
            f"--tls-cert-file={self.certificate}",
            f"--tls-private-key-file={key}",
            "--token-auth-file=tokens.csv",
            "--authorization-mode=RBAC",
            "--service-account-issuer=test",
            f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}",
            "--service-cluster-ip-range=10.96.0.0/16",
            "--feature-gates=PodTopologyLabelsAdmission=true",
        )
        eventually(lambda: self.call("GET", "/api/v1/namespaces/default"))
        self.start(
            "kube-controller-manager",
            f"--kubeconfig={self.kubeconfig}",
            f"--controllers={CONTROLLERS}",
            "--leader-elect=false",
            "--secure-port=0",
        )

    def start(self, *command: str) -> None:
        with (self.directory / f"{command[0]}.log").open("wb") as log:
            process = subprocess.Popen(command, cwd=self.directory, stdout=log, stderr=log)
        self.tests.addClassCleanup(process.wait)
        self.tests.addClassCleanup(process.kill)

    def call(self, method: str, path: str, body: Any = None) -> Any:
        """Sends a request, and raises an AssertionError if it fails."""
        content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": content_type}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"https://127.0.0.1:{self.port}{path}", data, headers, method=method)
        tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.certificate))
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({}), tls).open(
                request, timeout=30
            ) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            raise AssertionError(f"{method} {path}: {error.code} {error.read().decode()}") from None
        except OSError as error:
            raise AssertionError(f"{method} {path}: {error}") from None
