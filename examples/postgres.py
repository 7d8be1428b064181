"""Starts PostgreSQL for an example, and runs SQL with psql."""

import os
import pwd
import secrets
from glob import glob
from typing import Any

from harness import Example, free_port, run, tool


def program(name: str) -> str:
    # Debian does not put the server's programs on the PATH.
    path = os.pathsep.join([*sorted(glob("/usr/lib/postgresql/*/bin"), reverse=True), os.environ["PATH"]])
    return tool(name, "PostgreSQL (Debian: postgresql)", path)


def start(example: Example) -> None:
    """Starts a server, and sets the PG* environment variables with which clients log in."""
    port, password = free_port(), secrets.token_hex()
    os.environ.update(PGHOST="127.0.0.1", PGPORT=str(port), PGUSER="example", PGPASSWORD=password)
    home = example.directory / "postgres"
    home.mkdir(mode=0o700)
    (home / "password").write_text(password)
    user: dict[str, Any] = {}
    if os.geteuid() == 0:
        # PostgreSQL does not run as root.
        account = pwd.getpwnam("nobody")
        user = {"user": account.pw_uid, "group": account.pw_gid, "extra_groups": []}
        example.directory.chmod(0o711)
        for path in home, home / "password":
            os.chown(path, account.pw_uid, account.pw_gid)
    login = ["--username=example", "--auth=scram-sha-256", "--pwfile=password"]
    run(program("initdb"), *login, "--no-sync", "--no-locale", "--encoding=UTF8", "data", cwd=home, **user)
    settings = ["--listen_addresses=127.0.0.1", "--unix_socket_directories=", "--wal_level=logical"]
    example.start("postgres", [program("postgres"), "-D", home / "data", *settings], port, **user)
    log = example.directory / "postgres.log"
    example.wait("PostgreSQL to accept logins", lambda: "ready to accept connections" in log.read_text())


def sql(database: str, statement: str, data: str = "") -> list[str]:
    """Returns the rows that a statement prints. `data` is the input of COPY."""
    options = ["--no-psqlrc", "--no-align", "--tuples-only", "--dbname", database]
    return run(program("psql"), *options, "--command", statement, input=data).splitlines()
