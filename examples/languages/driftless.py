"""A Driftless client with failover and idempotent writes. See docs/program/languages.md."""

import base64
import contextlib
import copy
import itertools
import json
import logging
import math
import secrets
import ssl
import threading
import time
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from http.client import HTTPException, HTTPResponse, HTTPSConnection
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode


class Refused(Exception):
    """The cluster has rejected a request, and a retry would not help."""

    def __init__(self, error: dict[str, Any]) -> None:
        super().__init__(error["message"])
        self.reason: str = error["reason"]


def decode(line: bytes, status: int = 200) -> Any:
    """Parse a JSON response, and convert its value to bytes. An error raises OSError if a retry may help."""
    if status == 200 and not line.endswith(b"\n"):
        raise ConnectionError("the response was cut short")
    try:
        response = json.loads(line)
    except ValueError:
        response = None
    match response:
        case {"error": {"code": str(code), "reason": str(reason), "message": str(message)}}:
            if code in ("Unavailable", "Unknown", "DeadlineExceeded") or reason == "NO_CLUSTER":
                raise ConnectionError(message)
            raise Refused(response["error"])
    if status == 413:
        raise Refused({"reason": "VALUE_TOO_LONG", "message": "HTTP 413: the request is too large for a proxy"})
    if status != 200 or not isinstance(response, dict):  # A proxy's error page may have any format, even JSON.
        raise ConnectionError(f"HTTP {status} with a body that is not from Driftless: {line[:80]!r}")
    if "base64" in response:
        response["value"] = base64.b64decode(response.pop("base64"))
    elif "value" in response:
        response["value"] = response["value"].encode()
    return response


@dataclass
class Lock:
    """A lock that was acquired. Make each write conditional on its fencing token."""

    token: int
    deadline: float  # The holder must stop working at this time of time.monotonic().

    def held(self) -> bool:
        return time.monotonic() < self.deadline


class Client:
    """A connection to a cluster, for one thread or one watch. It retries a request for `timeout` seconds."""

    def __init__(
        self, servers: list[str], ca: str = "ca.pem", certificate: str = "client.pem", timeout: float = 60
    ) -> None:
        if not servers:
            raise ValueError("specify at least one server address, such as 127.0.0.1:7401")
        self.timeout = timeout
        self.servers = itertools.cycle(servers)
        self.ca = ca
        self.certificate = certificate
        self.session = 0
        self.sequence = secrets.randbits(50)
        self.cluster: dict[str, str] = {}
        self.attempt_timeout = 12.0
        self.connection = self._connect()

    def get(self, key: str) -> Any:
        return self._call("GET", "/v1/keys/" + quote(key, safe=""))

    def list_keys(self, prefix: str) -> tuple[list[Any], int]:
        """Return all items under a prefix, and the revision after which to watch them."""
        since = time.monotonic()
        while True:
            try:
                with self._send("GET", "/v1/list", b"", prefix=prefix) as lines:
                    items = [decode(text, lines.status) for text in lines]
                if items and "progress" in items[-1]:
                    return items[:-1], items[-1]["revision"]
                raise ConnectionError("the list was cut short")
            except (OSError, HTTPException) as error:
                self._fail_over(error, since, self.timeout)

    def put(self, key: str, value: bytes, **parameters: int | str) -> int:
        # Check the size here, because a server would close the connection during the upload, which would be retried.
        if len(value) > 1 << 20:
            raise Refused({"reason": "VALUE_TOO_LONG", "message": f"the value has {len(value)} bytes, over 1 MiB"})
        return int(self.change("PUT", "/v1/keys/" + quote(key, safe=""), value, **parameters)["revision"])

    def transact(self, expect: Mapping[str, int], put: Mapping[str, bytes] = {}, delete: Iterable[str] = ()) -> int:
        """Make all changes if each key in `expect` has its revision (0: no such key). Otherwise raise Refused."""
        conditions = [{"key": key, "revision": revision} for key, revision in expect.items()]
        puts = [{"key": key, "base64": base64.b64encode(value).decode()} for key, value in put.items()]
        body = {"if": conditions, "then": [*puts, *({"key": key, "delete": True} for key in delete)]}
        return int(self.change("POST", "/v1/transact", json.dumps(body).encode())["revision"])

    @contextlib.contextmanager
    def lock(self, key: str, ttl: int = 10) -> Iterator[Lock]:
        """Wait for a lock, renew it in a thread, and release it at the end of the block. The TTL is in seconds."""
        renewer = copy.copy(self)
        renewer.attempt_timeout = ttl / 5  # A frozen server must leave time to renew the lock at another.
        renewer.session = 0
        renewer.connection = renewer._connect()
        done = threading.Event()
        with contextlib.closing(renewer):
            lock = self._acquire(key, ttl)
            thread = threading.Thread(target=renewer._keep, args=(key, ttl, lock, done))
            thread.start()
            try:
                yield lock
            finally:
                done.set()
                thread.join()
                lock.deadline = 0
                renewer.timeout = ttl
                with contextlib.suppress(Refused, TimeoutError):  # The lock has expired, or will do so.
                    renewer.transact({key: lock.token}, delete=[key])

    def close(self) -> None:
        self.connection.close()

    def change(self, method: str, path: str, body: bytes = b"", **query: int | str) -> Any:
        self.session = self.session or self._call("POST", "/v1/sessions")["session"]
        self.sequence += 1 + secrets.randbits(24)
        return self._call(method, path, body, session=self.session, sequence=self.sequence, **query)

    def watch(self, prefix: str, after: int, timeout: float = math.inf) -> Iterator[Any]:
        """Yield the changes under a prefix after a revision. By default, the watch resumes after any outage."""
        since = time.monotonic()
        while True:
            try:
                with self._send("GET", "/v1/watch", b"", prefix=prefix, after=after, progress="") as lines:
                    for line in (decode(text, lines.status) for text in lines):
                        after = line["revision"]
                        if "key" in line:
                            yield line
                        since = time.monotonic()
                raise ConnectionError("the server closed the watch")
            except (OSError, HTTPException) as error:
                self._fail_over(error, since, timeout)  # The next server continues after the last complete line.

    def _acquire(self, key: str, ttl: int) -> Lock:
        request = json.dumps({"key": key, "ttl": f"{ttl}s", "wait": "10s"}).encode()
        while True:
            try:
                token = self._call("POST", "/v1/lock", request)["revision"]
                return Lock(token, self._renew(key, ttl, token))  # The wait may have used up part of the TTL.
            except Refused as error:
                if error.reason != "MISMATCH":
                    raise

    def _renew(self, key: str, ttl: int, token: int) -> float:
        """Renew a lock, and return its new deadline."""
        sent = time.monotonic()
        self._call("POST", "/v1/renew", json.dumps({"key": key, "revision": token}).encode())
        return sent + ttl * 3 / 5

    def _keep(self, key: str, ttl: int, lock: Lock, done: threading.Event) -> None:
        try:
            while not done.wait(lock.deadline - ttl * 2 / 5 - time.monotonic()) and lock.held():
                self.timeout = lock.deadline - time.monotonic()
                deadline = self._renew(key, ttl, lock.token)
                if lock.held():  # A lock that was lost stays lost.
                    lock.deadline = deadline
        except (Refused, OSError):
            lock.deadline = 0

    def _call(self, method: str, path: str, body: bytes = b"", **query: object) -> Any:
        since = time.monotonic()
        while True:
            try:
                response = self._send(method, path, body, **query)
                return decode(response.read(), response.status)
            except (OSError, HTTPException) as error:
                self._fail_over(error, since, self.timeout)

    def _send(self, method: str, path: str, body: bytes, **query: object) -> HTTPResponse:
        self.connection.request(method, f"{path}?{urlencode(query | self.cluster)}", body)
        response = self.connection.getresponse()
        if number := response.getheader("Driftless-Cluster"):
            # Later requests carry this cluster ID, so that a different cluster, with other revisions, rejects them.
            self.cluster.setdefault("cluster", number)
        return response

    def _fail_over(self, error: Exception, since: float, timeout: float) -> None:
        failure = f"{self.connection.host}:{self.connection.port}: {error}"
        self.connection.close()
        self.connection = self._connect()
        elapsed = time.monotonic() - since
        if elapsed >= timeout:
            raise TimeoutError(f"giving up after {timeout} seconds: {failure}") from error
        logging.getLogger(__name__).warning("%s; trying the next server", failure)
        time.sleep(min(0.1 + elapsed / 4, 2))  # The longer an outage lasts, the longer the backoff.

    def _connect(self) -> HTTPSConnection:
        for name in (self.ca, self.certificate):
            Path(name).stat()  # Unlike the ssl module, this reports which file is missing.
        tls = ssl.create_default_context(cafile=self.ca)
        tls.load_cert_chain(self.certificate)  # Read it for each connection, because it may have been rotated.
        return HTTPSConnection(next(self.servers), timeout=self.attempt_timeout, context=tls)
