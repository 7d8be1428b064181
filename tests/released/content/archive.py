"""Writes the archives that the repository stores."""

import gzip
import tarfile
from pathlib import Path

from content.manifest import FIRST_TIMESTAMP


def write_archive(directory: Path, target: Path) -> None:
    """Archives a directory's content, with no owner and a fixed modification time."""

    def anonymize(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
        entry.mtime = FIRST_TIMESTAMP // 1000
        return entry

    with gzip.GzipFile(target, "wb", mtime=0) as file, tarfile.open(fileobj=file, mode="w") as tar:
        for data in sorted(directory.iterdir()):
            tar.add(data, data.name, filter=anonymize)
