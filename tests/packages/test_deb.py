"""Installs the Debian package and the tarball on an overlay of this machine."""

import configparser
import json
import unittest

from containers import ROOT, Container, Network, given
from installed import assert_notices


class Packages(unittest.TestCase):
    def setUp(self):
        self.machine = Container(Network(self), "machine")

    def start_service(self):
        unit = configparser.ConfigParser()
        unit.read_string(self.machine.run("cat", "/lib/systemd/system/tidemark.service"))
        service = unit["Service"]
        self.machine.user = f"{service['User']}:{service['Group']}"
        self.machine.directory = service["WorkingDirectory"]
        self.assertEqual(service["Type"], "notify")
        self.machine.start(service["ExecStart"].split())
        self.machine.user, self.machine.directory = "0", "/"
        self.machine.wait_for("tidemark", "status")

    def test_the_service_keeps_records_and_settings_through_an_upgrade(self):
        machine = self.machine
        machine.mount(given("DEB"), "/run/tidemark.deb")
        # On a slim image, dpkg leaves out the documents by default.
        machine.run("dpkg", "--path-include=/usr/share/doc/*", "--install", "/run/tidemark.deb")
        assert_notices(self, lambda name: machine.run("cat", f"/usr/share/doc/tidemark/{name}"))
        machine.run("grep", "-qx", "Third-party notices", "/usr/share/doc/tidemark/copyright")
        self.assertIn("hunt", machine.run("/usr/bin/tidemark-sim", "--help"))
        modes = machine.run("stat", "-c", "%a %U:%G", "/var/lib/tidemark", "/etc/tidemark/server.properties")
        self.assertEqual(modes, "700 tidemark:tidemark\n640 root:tidemark\n")
        self.start_service()
        machine.produce("high")
        self.assertEqual(machine.consume(), ["high"])
        machine.stop()

        machine.run("sh", "-c", "echo num.partitions=4 >>/etc/tidemark/server.properties")
        machine.run("dpkg", "--install", "/run/tidemark.deb")
        self.assertIn("num.partitions=4", machine.run("cat", "/etc/tidemark/server.properties"))
        self.start_service()
        self.assertEqual(machine.consume(), ["high"])
        machine.stop()

        machine.run("dpkg", "--purge", "tidemark")
        machine.run("test", "!", "-e", "/usr/bin/tidemark")
        self.assertIn("tide-0", machine.run("ls", "/var/lib/tidemark"))

    def test_the_tarball_has_the_binary_the_manual_the_notices_and_completions(self):
        machine = self.machine
        machine.mount(given("TARBALL"), "/run/tidemark.tar.gz")
        machine.run("tar", "-xf", "/run/tidemark.tar.gz", "-C", "/usr/local", "--strip-components=1")
        machine.directory = "/run"
        machine.start(["tidemark"])
        machine.wait_for("tidemark", "status")
        machine.produce("low")
        self.assertEqual(machine.consume(), ["low"])
        self.assertIn("from-beginning", machine.run("man", "tidemark-consume"))
        assert_notices(self, lambda name: machine.run("cat", f"/usr/local/share/doc/tidemark/{name}"))
        completion = ". /usr/local/share/bash-completion/completions/tidemark; complete -p tidemark"
        self.assertIn("-F _tidemark", machine.run("bash", "-c", completion))

    def test_the_simulator_runs_its_scenarios_without_the_checkout(self):
        machine = self.machine
        machine.mount(given("TARBALL"), "/run/tidemark.tar.gz")
        machine.run("tar", "-xf", "/run/tidemark.tar.gz", "-C", "/usr/local", "--strip-components=1")
        machine.directory = "/run"
        for name in ["swarm", "power_loss_under_load"]:
            self.assertEqual(json.loads(machine.run("tidemark-sim", "print", name, "--seed", "1"))["name"], name)
        regression = "scenarios/regressions/sealed_indexes_not_fsynced.json"
        machine.run("tidemark-sim", "report", regression, "--out", "report.html")
        self.assertIn(f"tidemark-sim run {regression}", machine.run("cat", "report.html"))
        self.assertIn("hash", machine.run("tidemark-sim", "run", regression))
        machine.run("test", "!", "-e", f"{ROOT}/scenarios")
