"""Installs the wheel outside the checkout, runs the guides that use it, and tests the pytest plugin.

`cargo xtask` runs only this module, which also loads the modules in `OTHER_MODULES`.
"""

import re
import runpy
import signal
import unittest
from pathlib import Path

from containers import ROOT, eventually, given
from installed import assert_notices, assert_stores_a_record
from wheel_environment import blocks_of, free_port, home, project, shell, simulators

OTHER_MODULES = ["test_pytest_suites", "test_source_install"]


def load_tests(loader, tests, pattern):
    tests.addTests(loader.loadTestsFromNames(OTHER_MODULES))
    return tests


class Pages(unittest.TestCase):
    def test_each_command_of_test_your_application_ends_as_the_page_shows(self):
        self.follow(blocks_of("test-your-application.md")[1:])

    def test_each_command_of_test_a_suite_ends_as_the_page_shows(self):
        self.follow(blocks_of("test-a-suite.md"), port=str(free_port()))

    def test_each_command_of_test_a_service_ends_as_the_page_shows(self):
        self.follow(blocks_of("test-a-service.md"))

    def follow(self, blocks, port="9092"):
        """`port` replaces Kafka's default port, which another program may have."""
        directory = project({})
        for block in blocks:
            text = block["text"].replace("9092", port)
            if block["file"]:
                (directory / block["file"]).write_text(text)
                continue
            self.assertEqual(block["language"], "console")
            commands = re.findall(r"^\$ ((?:.*\\\n)*.*\n)((?:[^$].*\n)*)", text, re.MULTILINE)
            self.assertTrue(commands, text)
            for command, shown in commands:
                output = shell(f". ../.venv/bin/activate\n{command}", int("FAILED" in shown), directory)
                # Numbers, and the details after a colon, depend on the application's timing.
                for line in shown.splitlines():
                    if line != "...":
                        self.assertRegex(output, re.sub(r"\d+", r"\\d+", re.escape(line.split(": ")[0])), command)


class Plugin(unittest.TestCase):
    """These tests do not activate the virtual environment."""

    def tearDown(self):
        eventually(lambda: self.assertEqual(simulators(), []))

    def test_the_fixture_and_the_marker_control_the_cluster_despite_a_proxy(self):
        self.assertIn("4 passed", shell(".venv/bin/pytest cases.py::TestPassing"))

    def test_a_failure_shows_the_seed_the_findings_the_report_and_a_command_that_repeats_it(self):
        output = shell(".venv/bin/pytest cases.py::test_fails_with_seed_4 --tidemark-seed=3 --tidemark-runs=2", code=1)
        self.assertRegex(output, r"(?s)seed: 4\n.*finding duplicates: .*1 failed, 1 passed in")
        self.assertIn("<html", Path(re.findall(r"report: (.*)", output)[0]).read_text())
        (repeat,) = re.findall(r"repeat: (.*)", output)
        self.assertIn("1 failed in", shell(f".venv/bin/{repeat}", code=1))

    def test_errors_of_the_simulator_and_of_other_fixtures_are_explained(self):
        output = shell(".venv/bin/pytest cases.py::TestErrors", code=1)
        self.assertIn("3 errors", output)
        self.assertRegex(output, r"tidemark-sim exited with 1:\n.*no-such-fault")
        self.assertIn("finding duplicates: ", output)
        self.assertIn("repeat: pytest cases.py::TestErrors::test_broken_fixture", output)

    def test_under_app_a_test_runs_once_with_the_cluster_of_that_run(self):
        shell(".venv/bin/tidemark-sim app --seed 7 --faults none -- .venv/bin/pytest cases.py::test_under_app")

    def test_the_simulator_stops_when_pytest_is_killed(self):
        shell("exec .venv/bin/pytest cases.py::test_kills_pytest", code=-signal.SIGKILL)


class Contents(unittest.TestCase):
    def test_the_broker_the_licence_and_the_type_marker_are_installed(self):
        self.assertIn(given("WHEEL").name.split("-")[1], shell(".venv/bin/tidemark --version"))
        shell("cd .venv/lib/*/site-packages; ls tidemark/py.typed tidemark-*.dist-info/licenses/LICENSE")

    def test_the_notices_are_installed_and_declared(self):
        (info,) = home().glob(".venv/lib/*/site-packages/tidemark-*.dist-info")
        assert_notices(self, lambda name: (info / "licenses" / name).read_text("utf-8"))
        self.assertIn("\nLicense-File: third-party/NOTICES.txt\n", (info / "METADATA").read_text())

    def test_the_broker_stores_a_record(self):
        assert_stores_a_record(self, home() / ".venv/bin/tidemark")

    def test_the_platform_tag_is_manylinux_only_with_system_libraries(self):
        tag = runpy.run_path(str(ROOT / "deploy/python/build_wheel.py"))["platform_tag"]
        glibc = "Shared library: [libc.so.6]\nName: GLIBC_2.34\nName: GLIBC_2.9\n"
        self.assertEqual(tag(glibc, "x86_64"), "manylinux_2_34_x86_64")
        self.assertEqual(tag(glibc + "Shared library: [libzstd.so.1]", "x86_64"), "linux_x86_64")
        self.assertEqual(tag("Shared library: [libc.musl-aarch64.so.1]", "aarch64"), "linux_aarch64")
