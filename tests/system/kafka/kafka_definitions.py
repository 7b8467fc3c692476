"""Compares clogd's tables with Kafka's message definitions, version by version:

    tests/system/kafka/kafka_definitions.py build/cmd/clogd FOLDER...

A FOLDER is clients/src/main/resources/common/message of Kafka's sources. Kafka 4 has dropped the oldest versions, so
name one of Kafka 3 as well. If all agree this records the tables' digest, for kafka_versions.py.
"""

import hashlib
import json
import os
import re
import sys

import search_path  # noqa: F401
from kafka_tables import fields, tables, versions

DIGEST_FILE = os.path.join(os.path.dirname(os.path.realpath(__file__)), "kafka_definitions.sha256")
SAME_ON_THE_WIRE = {"bool": "int8", "uint16": "int16", "float64": "int64", "records": "bytes"}


def digest(all_tables):
    return hashlib.sha256(json.dumps(all_tables).encode()).hexdigest() + "\n"


def within(version, text):
    low, dash, high = text.replace("+", "-32767").partition("-")
    return text != "none" and int(low) <= version <= int(high if dash else low)


def load(folders, name, version):
    for path in (os.path.join(folder, name + ".json") for folder in folders):
        if os.path.exists(path):
            with open(path, encoding="utf-8") as file:
                found = json.loads(re.sub(r"^\s*//.*$", "", file.read(), flags=re.M))
            if within(version, found["validVersions"]):
                return found
    raise SystemExit(f"no folder defines version {version} of {name}")


def compare(schema, theirs, version, definition):
    """Yields the differences between a structure of ours and Kafka's fields."""
    ours = fields(schema, version)
    theirs = [one for one in theirs if within(version, one["versions"]) and "tag" not in one]
    if len(ours) != len(theirs):
        yield f"{[one['name'] for one in ours]} for {[one['name'] for one in theirs]}"
        return
    for own, other in zip(ours, theirs):
        is_array = other["type"].startswith("[]")
        if not is_array and "fields" in other and "nullableVersions" in other and own["name"] == "absent":
            other = other | {"type": "int8", "nullableVersions": "none"}  # a structure that is always null
        kind = "array" if is_array else SAME_ON_THE_WIRE.get(other["type"], other["type"])
        # clogd must take every null that a client may send, and must send none that a client cannot take.
        nulls = own["nullable"] - within(version, other.get("nullableVersions", "none"))
        if own["type"] != kind or nulls == (-1 if definition["type"] == "request" else 1):
            yield f"{own['name']} is {own['type']}, nullable {own['nullable']}, unlike {other['name']}"
        elif is_array and fields(own["items"], version):  # otherwise it is always empty
            common = {one["name"]: one["fields"] for one in definition.get("commonStructs", [])}
            inner = other.get("fields") or common.get(other["type"][2:])
            if own["items"]["plain"] != (inner is None):
                yield f"the items of {own['name']} are unlike those of {other['name']}"
            plain = [{"name": other["name"], "type": other["type"][2:], "versions": "0+"}]
            yield from compare(own["items"], inner or plain, version, definition)


def differences(name, api, version, folders):
    for side in "Request", "Response":
        definition = load(folders, name + side, version)
        flexible = within(version, definition["flexibleVersions"])
        if definition["apiKey"] != api["key"] or flexible != (version >= api["flexible"]):
            yield f"{name}{side} {version}: its key or its first flexible version"
        for text in compare(api[side], definition["fields"], version, definition) if api[side] else ():
            yield f"{name}{side} {version}: {text}"


def main():
    if len(sys.argv) < 3:
        raise SystemExit(__doc__)
    all_tables = tables(sys.argv[1])
    checked = [(name, api, version) for name, api in all_tables.items() for version in versions(api)]
    found = [text for one in checked for text in differences(*one, sys.argv[2:])]
    if found:
        raise SystemExit("\n".join(found))
    with open(DIGEST_FILE, "w", encoding="utf-8") as file:
        file.write(digest(all_tables))
    print(f"{len(checked)} versions agree, of which {sum(api['advertised'] for api in all_tables.values())} are listed")


if __name__ == "__main__":
    main()
