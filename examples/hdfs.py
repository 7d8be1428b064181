"""A sink copies a topic into Hadoop's HDFS mini cluster. A second run adds only the new records."""

import json
import urllib.request

import nycflights
from harness import free_port, java, start_example

records = [(row["dest"], json.dumps(row)) for row in nycflights.flights()]
rpc_port, http_port = free_port(), free_port()


def webhdfs(path: str, operation: str) -> bytes:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://127.0.0.1:{http_port}/webhdfs/v1{path}?op={operation}") as response:
        return response.read()


def lines_in_hdfs() -> list[str]:
    files = json.loads(webhdfs("/flights", "LISTSTATUS"))["FileStatuses"]["FileStatus"]
    return b"".join(webhdfs(f"/flights/{file['pathSuffix']}", "OPEN") for file in files).decode().splitlines()


with start_example() as example:
    example.create_topics("flights")
    example.start("hdfs", java("hdfs", "MiniCluster", rpc_port, http_port), rpc_port)
    example.wait("the DataNode", (example.directory / "hdfs-ready").exists)
    sink = java("hdfs", "HdfsSink", example.broker, "flights", f"hdfs://127.0.0.1:{rpc_port}")
    for start, end in (0, 3000), (3000, len(records)):
        example.produce("flights", records[start:end])
        example.finish("sink", sink)
        example.check("each record once in HDFS", lines_in_hdfs, (value for _, value in records[:end]))
