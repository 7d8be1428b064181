"""Installs the last commit with `cargo install --git`, outside the checkout and without its cargo settings."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from containers import ROOT, run
from installed import assert_stores_a_record

# Variables that a new user does not have.
UNSET = ("RUSTFLAGS", "CARGO_TARGET_DIR", "TIDEMARK_COMMIT")


class GitInstall(unittest.TestCase):
    def test_the_broker_names_its_commit_and_stores_a_record(self):
        home = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="tidemark-git-install-")))
        commit = run("git", "-C", ROOT, "rev-parse", "HEAD")
        environment = {name: value for name, value in os.environ.items() if name not in UNSET}
        install = ["cargo", "install", "--locked", "--git", ROOT.as_uri(), "--root", home, "tidemark"]
        subprocess.run(install, cwd=home, env=environment, check=True)
        assert_stores_a_record(self, home / "bin/tidemark")
        self.assertIn(f"({commit[:10]})", run(home / "bin/tidemark", "--version"))
