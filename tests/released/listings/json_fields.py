"""The fields of JSON documents, as `SOURCE: PATH TYPE`, or as `SOURCE: PATH` for a field of any type."""

import json
from collections.abc import Iterator
from typing import Any

TYPES = {dict: "object", list: "array", str: "string", bool: "boolean", int: "number", float: "number"}


def documents(text: str) -> Iterator[Any]:
    """Parses one JSON document, or several in a row."""
    while text := text.lstrip():
        document, end = json.JSONDecoder().raw_decode(text)
        yield document
        text = text[end:]


def fields(source: str, value: Any, path: str = "$") -> Iterator[str]:
    """The lines for a value and for everything in it. Null has no type."""
    yield f"{source}: {path}"
    if value is not None:
        yield f"{source}: {path} {TYPES[type(value)]}"
    if isinstance(value, dict):
        for name, member in value.items():
            yield from fields(source, member, f"{path}.{name}")
    elif isinstance(value, list):
        for item in value:
            yield from fields(source, item, f"{path}[]")


def without_implied(lines: set[str]) -> set[str]:
    """Removes the line without a type of each field that also has a line with one."""
    return lines - {line.rpartition(" ")[0] for line in lines}


def empty_arrays(lines: set[str]) -> set[str]:
    """The arrays that never had an element."""
    arrays = {line.removesuffix(" array") for line in lines if line.endswith(" array")}
    return {array for array in arrays if f"{array}[]" not in lines}
