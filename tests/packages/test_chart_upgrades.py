"""Checks which upgrades the Helm chart rejects, given the objects of this chart or of the released one."""

import copy
import tempfile
import unittest
from pathlib import Path

from chart import (
    CHART,
    EXTERNAL,
    OPEN,
    RELEASED_CHART,
    SECURE,
    render,
    render_upgrade,
    secret,
    settings,
)
from containers import run

OTHER_ID = "clusterId=AAAAAAAAAAAAAAAAAAAAAQ"


def with_pods(objects, *readiness):
    pods = {
        ("Pod", f"tidemark-{ordinal}"): {
            "metadata": {},
            "status": {"conditions": [{"type": "Ready", "status": str(it)}]},
        }
        for ordinal, it in enumerate(readiness)
    }
    return {**objects, **pods}


def with_status(objects, wanted, running):
    objects = copy.deepcopy(objects)
    objects["StatefulSet", "tidemark"]["spec"]["replicas"] = wanted
    objects["StatefulSet", "tidemark"]["status"] = {"replicas": running}
    return objects


class Upgrades(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.plain = render()
        cls.secure = render(*SECURE)

    def assert_rejected(self, message, installed, *values):
        with self.subTest(values), self.assertRaisesRegex(AssertionError, f"exited with 1(?s:.*){message}"):
            render_upgrade(installed, *values)

    def test_changes_that_split_the_cluster_are_rejected(self):
        for chart in [CHART, RELEASED_CHART]:
            installed = render("replicas=5", chart=chart)
            for value, message in [
                ("controllers=5", "controllers must stay 3"),
                ("controllers=1", "controllers must stay 3"),
                (OTHER_ID, "clusterId must stay"),
                ("tls.enabled=true,confirm.protocol=1", "stopped=true"),
                ("sasl.enabled=true", "stopped=true"),
                ("clusterDomain=other", "stopped=true"),
                ("replicas=4", "confirm.scaleDown=1"),
                (r"settings.controller\.quorum\.voters=0@other:9094", "confirm.nodeSettings=1"),
                ("userId=2000", "confirm.userId=1"),
            ]:
                self.assert_rejected(message, installed, "replicas=5", value)

    def test_change_of_the_volumes_is_rejected_with_the_steps(self):
        volume = "storage.extraVolumes[0].name=b"
        self.assert_rejected("delete statefulset tidemark --cascade=orphan", self.plain, volume)
        self.assert_rejected("Move all replicas off", render(volume))
        self.assertIn(("StatefulSet", "tidemark"), render_upgrade(render(volume), volume))

    def test_store_may_be_added_and_changes_only_with_a_confirmation(self):
        one, two = "tieredStorage.url=s3://bucket/one", "tieredStorage.url=s3://bucket/two"
        installed = render_upgrade(self.plain, one)
        self.assert_rejected("confirm.tieredStorage=1", installed, two)
        self.assert_rejected("must stay s3://bucket/one", installed)
        self.assertIn(("StatefulSet", "tidemark"), render_upgrade(installed, two, "confirm.tieredStorage=1"))

    def test_upgrade_from_the_release_keeps_secrets_and_immutable_fields(self):
        values = [*SECURE, "storage.className=fast"]
        before = with_pods(render(*values, chart=RELEASED_CHART), True, True, True)
        after = render_upgrade(before, *values, *EXTERNAL, "racks.enabled=true", r"settings.num\.partitions=6")
        for name in ["tidemark-tls", "tidemark-sasl"]:
            self.assertEqual(secret(after, name), secret(before, name))
        old, new = (objects["StatefulSet", "tidemark"]["spec"] for objects in [before, after])
        for field in ["selector", "serviceName", "podManagementPolicy", "volumeClaimTemplates"]:
            self.assertEqual(new[field], old[field])

    def test_new_release_has_tls_and_logins_unless_a_value_turns_them_off(self):
        for values, protocol in [([], "SASL_SSL"), (["tls.enabled=false"], "SASL_PLAINTEXT"), (OPEN, "PLAINTEXT")]:
            found = settings(render_upgrade({}, *values))
            self.assertIn(f"CLIENT:{protocol},", found["listener.security.protocol.map"])
            self.assertEqual("authorizer.class.name" in found, "SASL" in protocol)

    def test_upgrade_without_values_keeps_the_installed_protocol(self):
        for chart in [CHART, RELEASED_CHART]:
            for values in [[], ["tls.enabled=true"], ["sasl.enabled=true"], SECURE]:
                installed = render(*values, chart=chart)
                orphaned = {key: it for key, it in installed.items() if key[0] != "StatefulSet"}
                for objects in [installed, orphaned]:
                    with self.subTest(chart=chart.name, values=values, objects=len(objects)):
                        before, after = settings(installed), settings(render_upgrade(objects))
                        self.assertEqual(*(it["listener.security.protocol.map"] for it in [before, after]))

    def test_security_is_turned_off_only_with_a_confirmation(self):
        self.assert_rejected("SASL_SSL to PLAINTEXT", self.secure, *OPEN)
        self.assert_rejected("confirm.protocol=1", with_status(self.secure, 0, 0), *OPEN)

    def test_protocols_change_once_all_pods_have_stopped(self):
        values = ["tls.enabled=true", "confirm.protocol=1"]
        self.assert_rejected("stopped=true", self.plain, *values, "stopped=true")
        self.assert_rejected("stopped=true", with_status(self.plain, 0, 1), *values)
        render_upgrade(with_status(self.plain, 0, 0), *values)
        self.assert_rejected("controllers must stay", with_status(self.plain, 0, 0), "controllers=1")

    def test_changes_that_lock_nodes_out_are_rejected(self):
        self.assert_rejected("without User:node", self.secure, *SECURE, r"settings.super\.users=User:admin")
        render_upgrade(self.secure, *SECURE, r"settings.super\.users=User:node;User:alice")
        self.assert_rejected("authorizer.class.name", self.plain, r"settings.authorizer\.class\.name=Other")
        for feature in ["tls", "sasl"]:
            name = ("Secret", f"tidemark-{feature}")
            self.assert_rejected("confirm.secrets=1", self.secure, *SECURE, f"{feature}.secretName=own")
            render_upgrade({**self.secure, ("Secret", "own"): self.secure[name]}, *SECURE, f"{feature}.secretName=own")
            deleted = {key: it for key, it in self.secure.items() if key != name}
            self.assert_rejected("confirm.secrets=1", deleted, *SECURE)

    def test_confirmation_applies_to_one_check_and_one_revision(self):
        render_upgrade(self.plain, OTHER_ID, "confirm.clusterId=1")
        self.assert_rejected("clusterId must stay", self.plain, OTHER_ID, "confirm.clusterId=2,confirm.userId=1")

    def test_scale_down_runs_the_drain_check(self):
        job = ("Job", "tidemark-drain-check")
        self.assertNotIn(job, render_upgrade(self.plain, "replicas=4"))
        scaled_by_kubectl, stopped = with_status(self.plain, 4, 4), render("replicas=4", "stopped=true")
        for installed in [scaled_by_kubectl, stopped]:
            self.assertIn(job, render_upgrade(installed, "confirm.scaleDown=1"))

    def test_update_does_not_stop_a_ready_pod_while_another_is_unready(self):
        self.assert_rejected("not ready: tidemark-0", with_pods(self.plain, False, True, True), "image.tag=new")
        for readiness, value in [
            ((False, True, True), "replicas=4"),
            ((False, True, True), "image.tag=new,updateStrategy.type=OnDelete"),
            ((True, True, False), "image.tag=new"),
            ((False, False, False), "image.tag=new"),
        ]:
            render_upgrade(with_pods(self.plain, *readiness), value)

    def test_network_policy_does_not_override_a_stricter_one(self):
        def policy(labels):
            spec = {"podSelector": {"matchLabels": labels}, "policyTypes": ["Ingress"]}
            return {("NetworkPolicy", "deny"): {"metadata": {"name": "deny"}, "spec": spec}}

        self.assert_rejected("these policies reject: deny", policy({}))
        render_upgrade(policy({}), "networkPolicy.clients[0].podSelector.matchLabels.app=shop")
        render_upgrade(policy({"app": "other"}))

    def test_new_external_hosts_get_a_certificate_from_the_same_ca(self):
        before = render_upgrade(self.secure, *SECURE, *EXTERNAL)
        old = secret(before, "tidemark-external")
        self.assertEqual(secret(render_upgrade(before, *SECURE, *EXTERNAL), "tidemark-external"), old)
        after = render_upgrade(
            before, *SECURE, "external.enabled=true", "external.hosts={10.0.0.1,b.example,c.example}"
        )
        ca = Path(self.enterContext(tempfile.TemporaryDirectory())) / "ca.crt"
        ca.write_text(old["ca.crt"])
        certificate = secret(after, "tidemark-external")["tls-combined.pem"]
        for name in [["-verify_ip", "10.0.0.1"], ["-verify_hostname", "b.example"]]:
            run("openssl", "verify", "-CAfile", ca, *name, stdin=certificate)
