"""Writes a key 100 times, and prints the revision of each write as a watch reports it."""

import sys

from driftless import Client

client = Client(sys.argv[1:])
changes = None
for i in range(100):
    value = bytes([2 * i])  # From 128 on, the byte is not valid UTF-8, which tests binary values.
    revision = client.put("shop/50% off?", value)
    changes = changes or Client(sys.argv[1:]).watch("shop/", after=revision - 1)
    seen = next(changes)
    read = client.get("shop/50% off?")
    assert seen["value"] == read["value"] == value, f"got {seen} and {read}, want {value!r}"
    print(seen["revision"], flush=True)
