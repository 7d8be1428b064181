"""Encodes and decodes the flexible versions of Kafka's messages, from the schemas in tests/wire.

kafka-python has no codecs for consumer, share and streams groups. Tagged fields are neither sent nor decoded.
Bytes and UUIDs are hexadecimal strings, so that a manifest can store any response.
"""

import json
import re
import struct
from functools import cache
from io import BytesIO
from pathlib import Path
from typing import Any

SCHEMAS = Path(__file__).resolve().parents[2] / "wire/testdata/schemas/clients"
NUMBERS = {"bool": ">?", "int8": ">b", "int16": ">h", "uint16": ">H", "int32": ">i", "int64": ">q"}
NO_TAGGED_FIELDS = b"\0"

Field = dict[str, Any]


class Struct(dict[str, Any]):
    """A decoded structure. Its fields are also attributes, as in kafka-python's responses."""

    def __getattr__(self, name: str) -> Any:
        if name not in self:
            raise AttributeError(name)
        return self[name]


@cache
def load_schema(name: str) -> Any:
    """The schema of a request or response."""
    return json.loads(re.sub(r"(?m)^\s*//.*", "", (SCHEMAS / f"{name}.json").read_text()))


def varint(number: int) -> bytes:
    """Encodes an unsigned varint."""
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def read_varint(stream: BytesIO) -> int:
    """Decodes an unsigned varint."""
    byte = stream.read(1)[0]
    return byte if byte < 128 else byte & 127 | read_varint(stream) << 7


def skip_tagged_fields(stream: BytesIO) -> None:
    """Reads past the tagged fields that end a structure."""
    for _ in range(read_varint(stream)):
        read_varint(stream)
        stream.read(read_varint(stream))


class Codec:
    """One version of a request or response."""

    def __init__(self, name: str, version: int) -> None:
        self.schema, self.version = load_schema(name), version
        self.common = {common["name"]: common["fields"] for common in self.schema.get("commonStructs", [])}
        assert self.is_in(self.schema["flexibleVersions"]), f"version {version} of {name} is not flexible"

    def is_in(self, versions: str | None) -> bool:
        """Whether the version is in a range such as `1`, `1-3` or `1+`."""
        if versions is None:
            return False
        bounds = versions.replace("+", "-32767").split("-")
        return int(bounds[0]) <= self.version <= int(bounds[-1])

    def members(self, field: Field) -> dict[str, Field]:
        """The fields of a structure, by their names in snake case."""
        return {
            re.sub("(?<=[a-z])(?=[A-Z])", "_", member["name"]).lower(): member
            for member in field.get("fields") or self.common[field["type"]]
            if self.is_in(member["versions"]) and "tag" not in member
        }

    def encode(self, field: Field, value: Any) -> bytes:
        """Encodes a value. None stands for a number's default, for null where allowed, or else for empty."""
        kind, nullable = field["type"], self.is_in(field.get("nullableVersions"))
        if kind in NUMBERS:
            default = str(field.get("default", 0)).lower().replace("true", "1").replace("false", "0")
            return struct.pack(NUMBERS[kind], int(default, 0) if value is None else value)
        if kind == "uuid":
            return bytes.fromhex(value) if value else bytes(16)
        if kind.startswith("[]") or kind in ("string", "bytes", "records"):
            if value is None:
                return varint(0 if nullable else 1)
            if kind.startswith("[]"):
                return varint(len(value) + 1) + b"".join(self.encode(element(field), item) for item in value)
            data = value.encode() if kind == "string" else bytes.fromhex(value)
            return varint(len(data) + 1) + data
        if value is None:
            return b"\xff"
        members = self.members(field)
        assert value.keys() <= members.keys(), f"{field['name']} has no {value.keys() - members.keys()}"
        data = b"".join(self.encode(member, value.get(name)) for name, member in members.items())
        return (b"\1" if nullable else b"") + data + NO_TAGGED_FIELDS

    def decode(self, field: Field, stream: BytesIO) -> Any:
        """Decodes a value."""
        kind = field["type"]
        if kind in NUMBERS:
            return struct.unpack(NUMBERS[kind], stream.read(struct.calcsize(NUMBERS[kind])))[0]
        if kind == "uuid":
            return stream.read(16).hex()
        if kind.startswith("[]") or kind in ("string", "bytes", "records"):
            length = read_varint(stream) - 1
            if length < 0:
                return None
            if kind.startswith("[]"):
                return [self.decode(element(field), stream) for _ in range(length)]
            return stream.read(length).decode() if kind == "string" else stream.read(length).hex()
        if self.is_in(field.get("nullableVersions")) and stream.read(1) == b"\xff":
            return None
        value = Struct({name: self.decode(member, stream) for name, member in self.members(field).items()})
        skip_tagged_fields(stream)
        return value


def element(array: Field) -> Field:
    """The schema of an array's elements."""
    return array | {"type": array["type"].removeprefix("[]"), "nullableVersions": None}


def encode_request(api: str, version: int, client_id: str, fields: dict[str, Any]) -> bytes:
    """A request with its header and its length."""
    codec = Codec(f"{api}Request", version)
    header = struct.pack(">hhih", codec.schema["apiKey"], version, 1, len(client_id)) + client_id.encode()
    request = header + NO_TAGGED_FIELDS + codec.encode(codec.schema, fields)
    return len(request).to_bytes(4, "big") + request


def decode_response(api: str, version: int, response: bytes) -> Any:
    """Decodes a response that starts with its correlation id."""
    codec, stream = Codec(f"{api}Response", version), BytesIO(response[4:])
    skip_tagged_fields(stream)
    return codec.decode(codec.schema, stream)
