"""Writes a key 100 times, and prints the revision of each write as a watch reports it."""

import sys

from driftless import Client

client = Client(sys.argv[1:])
changes = None
for i in range(100):
    value = bytes([2 * i])  # The later values are not text.
    revision = client.put("shop/50% off?", value)
    changes = changes or Client(sys.argv[1:]).watch("shop/", after=revision - 1)
    seen, read = next(changes), client.get("shop/50% off?")
    assert seen["value"] == read["value"] == value, f"got {seen} and {read}, want {value!r}"
    print(seen["revision"], flush=True)
