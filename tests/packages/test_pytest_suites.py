"""Tests the pytest plugin with whole suites: a shared cluster, `tidemark-sim app`, pytest-xdist and JUnit XML."""

import re
import unittest
from pathlib import Path
from xml.etree import ElementTree

from containers import eventually
from wheel_environment import free_port, project, shell, simulators

CASES = Path(__file__).with_name("suite_cases_test.py").read_text()
INI = """\
[pytest]
tidemark_topics = orders:1 fixtures
tidemark_topic_configs =
    users:cleanup.policy=compact
tidemark_config =
    num.partitions=2
"""
APP = "tidemark-sim app --seed 1 --faults lose-response --topic orders --topic fixtures"
# What a terminal or an XML file shows for the client ID of suite_cases_test.py.
ESCAPED_CLIENT_ID = r"<b>&\\(x1b|u\{1b\})\[31m"
USAGE_ERROR = 4
NO_CONNECTION = "warning: no test connected"
# A suite that reads the address when pytest imports its conftest.py.
CONFTEST = """\
import os, pytest
SERVERS = os.environ["KAFKA_BOOTSTRAP_SERVERS"]
with open("imports", "a") as imports:
    print(SERVERS, file=imports)

@pytest.fixture(autouse=True)
def same_cluster(tidemark):
    assert tidemark.bootstrap_servers == SERVERS
"""


class Suite(unittest.TestCase):
    def setUp(self):
        self.directory = project({"cases.py": CASES, "pytest.ini": INI})

    def tearDown(self):
        eventually(lambda: self.assertEqual(simulators(), []))

    def run_command(self, command, code=0):
        return shell(f". ../.venv/bin/activate\n{command}", code, self.directory)

    def pytest(self, arguments, code=0, prefix=""):
        return self.run_command(f"{prefix} pytest --junitxml=junit.xml {arguments}", code)

    def element(self, test, file="junit.xml"):
        (case,) = [case for case in ElementTree.parse(self.directory / file).iter("testcase") if case.get("name") == test]
        return case

    def properties(self, test, file="junit.xml"):
        properties = self.element(test, file).iter("property")
        return {it.get("name").removeprefix("tidemark_"): it.get("value") for it in properties}

    def assert_explains_its_failure(self, test, seed, fault):
        properties, text = self.properties(test), self.element(test).find("failure").text
        self.assertEqual(properties["seed"], seed)
        self.assertIn(fault, properties["faults"])
        self.assertIn("<html", Path(properties["report"]).read_text())
        for name in ["seed", "faults", "report", "repeat"]:
            self.assertIn(f"{name}: {properties[name]}", text)


class SessionCluster(Suite):
    def test_tests_share_a_cluster_and_each_has_its_own_faults_and_findings(self):
        output = self.pytest("cases.py::TestSession")
        self.assertIn("7 passed, 1 warning", output)
        self.assertRegex(output, r"SimulatorWarning: kill-broker@produce.* was not injected")
        self.assertRegex(output, rf"TestSession::test_a_finding\n(  .*\n)*  finding duplicates: .*{ESCAPED_CLIENT_ID}")
        self.assertNotRegex(output, "[\x01\x1b]")
        self.assertRegex(self.properties("test_a_finding")["finding"], f"^duplicates: .*{ESCAPED_CLIENT_ID}")
        self.assertEqual(self.properties("test_an_unmet_fault")["faults"], "none")
        for seed in "25":
            properties = self.properties(f"test_seeds[seed{seed}]")
            self.assertEqual(properties["seed"], seed)
            self.assertIn("lose-response@produce", properties["faults"])
            self.assertNotIn("finding", properties)

    def test_missing_records_fail_a_test_without_strict_unless_they_are_allowed(self):
        for session in ["", "--tidemark-session"]:
            with self.subTest(session):
                output = self.pytest(f"{session} cases.py::TestNotStrict::test_lost", code=1)
                self.assertIn("the cluster found lost_records", output)
                self.pytest(f"{session} cases.py::TestNotStrict::test_allowed")

    def test_strict_fails_only_the_test_that_has_a_finding_or_an_unmet_fault(self):
        output = self.pytest("-o tidemark_strict=true cases.py::TestStrict", code=1)
        self.assertIn("4 failed, 2 passed, 1 error", output)
        for test, kind, message in [
            ("test_a_finding", "failure", "the cluster found duplicates"),
            ("test_an_unmet_fault", "failure", "was not injected"),
            ("test_an_unknown_fault", "failure", "no-such-fault"),
            ("test_another_config", "error", "the marker's config cannot change the session's cluster"),
        ]:
            self.assertIn(message, self.element(test).find(kind).text)
        self.assert_explains_its_failure("test_an_assertion[seed3]", "3", "move-leader")
        self.assertRegex(output, r"test_a_finding\n(  .*\n)*  report: .*session/seed-0.html\n  repeat: pytest ")
        self.assertIn("1 failed in", self.run_command(self.properties("test_an_assertion[seed3]")["repeat"], code=1))

    def test_a_finding_at_the_end_names_its_test_and_fails_the_session_also_with_xdist(self):
        output = self.pytest("-n 2 cases.py::TestLateFinding", code=1)
        self.assertRegex(output, r"test_drops_a_record\n(  .*\n)*  finding dropped_records: ")
        self.assertIn("2 passed, 1 error", output)
        self.assertIn("dropped_records", self.properties("test_drops_a_record")["finding"])
        self.assertIn("test_drops_a_record", self.element("tidemark_session").find("error").text)

    def test_a_hint_is_in_the_summary_and_fails_no_strict_session(self):
        self.assertIn("hint abandoned_transaction: ", self.pytest("-o tidemark_strict=true cases.py::TestLateHint"))

    def test_a_seed_gets_a_warning_if_no_test_uses_a_cluster(self):
        warning = "warning: no test used a simulated cluster"
        self.assertIn(warning, self.pytest("--tidemark-seed=0 cases.py::test_inner"))
        self.assertNotIn(warning, self.pytest("--tidemark-seed=0 --tidemark-session -n 1 cases.py::test_inner"))

    def test_a_strict_session_fails_if_no_test_connects(self):
        output = self.pytest("--tidemark-session -o tidemark_strict=true cases.py::test_inner", code=1)
        self.assertRegex(output, "(?s)never connected.*1 passed, 1 error")

    def test_the_bootstrap_port_works_with_sasl_and_tls_while_a_broker_is_down(self):
        port = free_port()
        options = f"--tidemark-bootstrap-port={port} -o tidemark_sasl=ada:secret -o tidemark_tls=true"
        self.assertIn("1 passed", self.pytest(f"{options} cases.py::test_a_fixed_port", prefix=f"PORT={port}"))

    def test_pytest_7_runs_a_unittest_with_the_first_seed_and_warns(self):
        self.run_command("pip install --quiet --target pytest7 pytest==7.0.1")
        options = "--tidemark-session --tidemark-seed=4 --tidemark-runs=2"
        output = self.pytest(f"{options} cases.py::UnitTest cases.py::test_inner", prefix="PYTHONPATH=pytest7 python -m")
        self.assertRegex(output, r"(?s)pytest-7\.0\.1.*so it has run only with seed 4.*3 passed")
        self.assertEqual(self.properties("test_subtests")["seed"], "4")
        self.assertEqual(self.properties("test_inner[seed5]")["seed"], "5")

    def test_invalid_settings_are_usage_errors(self):
        for options, message in [
            ("--tidemark-bootstrap-port=65536", "the bootstrap port must be a number from 1 to 65535"),
            (f"--tidemark-bootstrap-port={free_port()} -n 2", "only one can listen on port"),
            ("-o tidemark_config=num.partitions", "tidemark_config: expected KEY=VALUE"),
            ("--tidemark-session -o tidemark_allow=no_such_finding", 'unknown finding "no_such_finding"'),
        ]:
            self.assertIn(message, self.pytest(f"{options} cases.py::test_inner", USAGE_ERROR))


class Start(Suite):
    def setUp(self):
        self.directory = project({"cases.py": CASES, "pytest.ini": INI, "conftest.py": CONFTEST})

    def imports(self):
        return (self.directory / "imports").read_text().split()

    def test_the_cluster_starts_before_conftest_is_imported(self):
        for option in ["--tidemark-session", "-o tidemark_session=true", f"--tidemark-bootstrap-port={free_port()}"]:
            self.assertNotIn(NO_CONNECTION, self.pytest(f"{option} cases.py::TestUnchanged::test_first"))

    def test_the_xdist_controller_and_each_worker_have_their_own_cluster(self):
        output = self.pytest("-n 2 --tidemark-session cases.py::TestUnchanged::test_first cases.py::test_inner")
        self.assertEqual(len(set(self.imports())), 3)
        self.assertNotIn(NO_CONNECTION, output)

    def test_no_cluster_starts_if_pytest_runs_no_test(self):
        for option in ["--help", "--version --version", "--collect-only", "--fixtures"]:
            # The simulator would reject this finding.
            self.pytest(f"{option} --tidemark-session -o tidemark_allow=no_such_finding cases.py")
        self.assertEqual(set(self.imports()), {"127.0.0.1:0"})

    def test_the_cluster_stops_after_an_error_in_conftest(self):
        (self.directory / "conftest.py").write_text("raise RuntimeError('broken')")
        self.assertIn("RuntimeError: broken", self.pytest("--tidemark-session cases.py", USAGE_ERROR))

    def test_a_session_without_a_connection_gets_one_warning_also_if_a_test_fails(self):
        (self.directory / "failing.py").write_text("def test_fails(): assert False")
        for arguments, code in [("cases.py::test_inner", 0), ("-n 2 cases.py::test_inner failing.py", 1)]:
            self.assertEqual(self.pytest(f"--tidemark-session {arguments}", code).count(NO_CONNECTION), 1)


class ExpectedFailures(Suite):
    def test_a_finding_is_the_expected_failure_of_a_strict_test_and_is_shown(self):
        for option in ["", "--tidemark-session"]:
            output = self.pytest(f"{option} cases.py::TestKnownBugs")
            self.assertRegex(output, "= 2 xfailed in")
            for test in ["test_a_finding", "test_an_assertion"]:
                self.assertRegex(output, rf"{test}\n(  .*\n)*  finding duplicates: ")


class OwnCluster(Suite):
    def test_a_strict_error_has_the_reason_and_the_seed_once(self):
        self.pytest("-o tidemark_strict=true cases.py::TestSession::test_an_unmet_fault", code=1)
        text = self.element("test_an_unmet_fault").find("error").text
        self.assertEqual(len(re.findall(r"seed:? 0", text)), 1, text)
        self.assertEqual(text.count("never connected"), 1, text)

    def test_findings_unmet_faults_and_failures_reach_the_summary_and_the_xml_from_xdist_workers(self):
        output = self.pytest("-n 2 cases.py::TestOwnCluster", code=1)
        self.assertIn("1 failed, 3 passed, 1 warning, 1 error", output)
        self.assertNotRegex(output, "[\x01\x1b]")
        self.assertRegex(output, r"test_allowed\n(  .*\n)*  finding duplicates: ")
        self.assertIn("was not injected", self.properties("test_an_unmet_fault[False]")["warning"])
        self.assertIn("was not injected", self.element("test_an_unmet_fault[True]").find("error").text)
        self.assert_explains_its_failure("test_an_assertion", "0", "lose-response")
        self.assertRegex(self.element("test_an_assertion").find("failure").text, f"duplicates: .*{ESCAPED_CLIENT_ID}")


class UnderApp(Suite):
    def test_each_test_of_an_unchanged_suite_gets_faults_but_no_fixture_and_no_inner_pytest_does(self):
        self.run_command(f"{APP} -- sh -c 'pytest --junitxml=junit.xml cases.py::TestUnchanged cases.py::UnitTest >out'")
        for test in ["test_first", "test_last", "test_subtests"]:
            self.assertIn("lose-response@produce", self.properties(test)["faults"])
        self.assertEqual(self.properties("test_inner", "inner.xml"), {})
        self.assertIn("only the options of tidemark-sim set these: topics", (self.directory / "out").read_text())

    def test_the_summary_says_that_a_strict_app_ignores_the_allowed_findings_of_a_marker(self):
        app = "tidemark-sim app --strict --faults none --runs 1 --no-shrink --topic orders"
        self.run_command(f"{app} -- sh -c 'pytest cases.py::TestStrict::test_allowed >out'", code=1)
        self.assertIn("which has its own --allow", (self.directory / "out").read_text())

    def test_a_shrinking_run_keeps_the_junit_file(self):
        (self.directory / "junit.xml").write_text("of the failed run")
        self.pytest("cases.py::test_inner", prefix="TIDEMARK_SIM_SHRINKING=1")
        self.assertEqual((self.directory / "junit.xml").read_text(), "of the failed run")

    def test_xdist_workers_announce_no_test(self):
        self.pytest("-n 2 cases.py::test_inner", prefix="tidemark-sim app --faults none --runs 1 --")
        self.assertEqual(self.properties("test_inner"), {})

    def test_the_option_test_runs_one_test_also_with_xdist(self):
        self.pytest("-n 2 cases.py", prefix=f"{APP} --test cases.py::TestUnchanged::test_last --")
        self.assertEqual(len(re.findall("<testcase ", (self.directory / "junit.xml").read_text())), 1)
        self.assertIn("lose-response@produce", self.properties("test_last")["faults"])

    def test_the_option_test_takes_a_name_without_parameters_if_it_selects_one_test(self):
        app = "tidemark-sim app --runs 1 --topic orders --fault lose-response@produce:1"
        self.pytest("cases.py", prefix=f"{app} --test ./cases.py::TestParameters::test_one --")
        self.assertEqual(self.properties("test_one[1]")["faults"], "lose-response@produce:1")

    def test_the_option_test_lists_the_full_ids_if_it_does_not_select_one_test(self):
        for name in ["cases.py::TestParameters::test_one_or_two", "cases.py::TestParameters", "test_one_or_two"]:
            output = self.pytest("cases.py", code=1, prefix=f"{APP} --no-shrink --test {name} --")
            self.assertRegex(output, r"(?s)Give --test a full ID:.*::test_one_or_two\[1\].*::test_one_or_two\[2\]")

    def test_pytest_stops_if_app_lacks_the_bootstrap_port_of_the_suite(self):
        port = free_port()
        arguments = f"-o tidemark_bootstrap_port={port} cases.py::test_inner"
        output = self.pytest(arguments, code=1, prefix=f"{APP} --no-shrink --")
        self.assertIn(f"Add --bootstrap-port {port} to tidemark-sim app", output)
        self.pytest(arguments, prefix=f"{APP} --bootstrap-port {port} --")

    def test_the_option_test_fails_if_no_test_has_that_name(self):
        output = self.pytest("cases.py", code=1, prefix=f"{APP} --no-shrink --test cases.py::misspelt --")
        self.assertIn("TIDEMARK_SIM_TEST is cases.py::misspelt, which is the node ID of none", output)
