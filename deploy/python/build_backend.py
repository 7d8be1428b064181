"""The PEP 517 backend of the root's pyproject.toml: builds a wheel for this machine, or a source archive."""

from __future__ import annotations

import io
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
from collections.abc import Mapping
from pathlib import Path
from typing import NoReturn

import build_wheel as wheel

ROOT = Path(__file__).resolve().parents[2]
# Each is the name of a package and of its binary.
PROGRAMS = ("tidemark", "tidemark-sim")
# The wheel is installed at once, so its size does not matter.
COMPRESSION_LEVEL = 1


def prepare_metadata_for_build_wheel(metadata_directory: str, config_settings: object = None) -> str:
    """Without this hook, pip compiles the programs to read the metadata."""
    version = _workspace_field("version")
    info = Path(metadata_directory, f"tidemark-{version}.dist-info")
    for path, content in wheel.dist_info(version, None).items():
        (info / path).parent.mkdir(parents=True, exist_ok=True)
        (info / path).write_bytes(content)
    return info.name


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: str | None = None) -> str:
    programs = _compile(_find_cargo())
    return wheel.build(programs, None, _workspace_field("version"), COMPRESSION_LEVEL, Path(wheel_directory)).name


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    version = _workspace_field("version")
    name, files = f"tidemark-{version}", _source_files()
    with tarfile.open(Path(sdist_directory, f"{name}.tar.gz"), "w:gz", compresslevel=6) as archive:
        for path in files:
            archive.add(ROOT / path, f"{name}/{path}", recursive=False, filter=_without_owner)
        metadata = wheel.dist_info(version, None)["METADATA"]
        entry = tarfile.TarInfo(f"{name}/PKG-INFO")
        entry.size, entry.mtime = len(metadata), int((ROOT / "Cargo.toml").stat().st_mtime)
        archive.addfile(entry, io.BytesIO(metadata))
    return f"{name}.tar.gz"


def build_editable(*arguments: object, **keywords: object) -> NoReturn:
    _fail("an editable install is not supported, because the programs are compiled. Install without -e.")


def cargo_environment(inherited: Mapping[str, str]) -> dict[str, str]:
    """The simulator needs `--cfg madsim`. Flags in the environment replace those of .cargo/config.toml."""
    # See sim/runner/build.rs.
    environment = {**inherited, "TIDEMARK_SIM_STANDALONE": "1"}
    for name, flags in inherited.items():
        if re.fullmatch(r"(CARGO_(ENCODED|BUILD|TARGET_\w+)_)?RUSTFLAGS", name):
            separator = "\x1f" if name == "CARGO_ENCODED_RUSTFLAGS" else " "
            if not re.search(r"--cfg[=\s]+madsim(\s|$)", flags.replace(separator, " ")):
                environment[name] = separator.join(filter(None, [flags, "--cfg", "madsim"]))
    return environment


def _find_cargo() -> str:
    needed = _workspace_field("rust-version")
    cargo = shutil.which(os.environ.get("CARGO") or "cargo")
    if cargo is None:
        _fail(f"cargo is not on PATH. Install Rust {needed} or later (with rustup), a C compiler, make and perl.")
    done = subprocess.run([cargo, "--version"], cwd=ROOT, capture_output=True, text=True, check=False)
    found = re.match(r"cargo (\d+(\.\d+)+)", done.stdout)
    if found is None:
        _fail(f"`{cargo} --version` printed no version:\n{done.stdout}{done.stderr}")
    if [int(part) for part in found[1].split(".")] < [int(part) for part in needed.split(".")]:
        _fail(f"the build needs Rust {needed} or later, but {cargo} is {found[1]}. Run `rustup update`.")
    return cargo


def _compile(cargo: str) -> list[Path]:
    """Returns the paths that cargo reports, which depend on CARGO_TARGET_DIR and on the user's settings."""
    command = [cargo, "build", "--release", "--locked", "--message-format=json-render-diagnostics"]
    for name in PROGRAMS:
        command += ["--package", name, "--bin", name]
    done = subprocess.run(command, cwd=ROOT, env=cargo_environment(os.environ), stdout=subprocess.PIPE, check=False)
    if done.returncode != 0:
        _fail(f"`cargo build` exited with {done.returncode}. Its messages are above.")
    messages = [json.loads(line) for line in done.stdout.splitlines() if line.startswith(b"{")]
    built = {message["target"]["name"]: Path(message["executable"]) for message in messages if message.get("executable")}
    if missing := [name for name in PROGRAMS if name not in built]:
        _fail(f"`cargo build` did not report {' and '.join(missing)}.")
    return [built[name] for name in PROGRAMS]


def _workspace_field(name: str) -> str:
    """Python 3.9 has no TOML parser."""
    table = (ROOT / "Cargo.toml").read_text(encoding="utf-8").partition("[workspace.package]")[2].partition("\n[")[0]
    found = re.search(rf'^{name} *= *"([^"]+)"', table, re.MULTILINE)
    if found is None:
        _fail(f"Cargo.toml has no {name} in [workspace.package].")
    return found[1]


def _source_files() -> list[str]:
    """The files that git tracks or, in an unpacked archive, all files except the output of builds."""
    if (ROOT / ".git").exists():
        tracked = os.fsdecode(subprocess.check_output(["git", "ls-files", "-z"], cwd=ROOT)).split("\0")
        return [path for path in tracked if path and os.path.lexists(ROOT / path)]
    tops = [top for top in ROOT.iterdir() if top.name not in ("target", "dist", "PKG-INFO")]
    tops = [top for top in tops if not (top / "pyvenv.cfg").exists()]
    paths = [path for top in tops for path in [top, *top.rglob("*")] if path.is_symlink() or path.is_file()]
    return sorted(str(path.relative_to(ROOT)) for path in paths if "__pycache__" not in path.parts)


def _without_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    return entry


def _fail(message: str) -> NoReturn:
    """pip shows the message without a traceback."""
    sys.exit(f"error: cannot build tidemark: {message}")
