import base64
import itertools
import json
import secrets
import ssl
import time
from collections.abc import Iterator
from http.client import HTTPException, HTTPResponse, HTTPSConnection
from typing import Any
from urllib.parse import quote, urlencode


class Refused(Exception):
    def __init__(self, error: dict[str, Any]) -> None:
        super().__init__(error["message"])
        self.reason: str = error["reason"]


def decode(line: bytes) -> Any:
    """Return an answer with its value as bytes. Raise OSError if another attempt may help."""
    if not line.endswith(b"\n"):
        raise ConnectionError("the answer was cut short")
    answer = json.loads(line)
    if error := answer.get("error"):
        if error["code"] in ("Unavailable", "Unknown", "DeadlineExceeded") or error["reason"] == "NO_CLUSTER":
            raise ConnectionError(error["message"])
        raise Refused(error)
    if "base64" in answer:
        answer["value"] = base64.b64decode(answer.pop("base64"))
    elif "value" in answer:
        answer["value"] = answer["value"].encode()
    return answer


class Client:
    def __init__(self, servers: list[str], ca: str = "ca.pem", certificate: str = "client.pem") -> None:
        self.servers, self.ca, self.certificate = itertools.cycle(servers), ca, certificate
        self.session, self.sequence = 0, secrets.randbits(50)
        self.cluster: dict[str, str] = {}
        self.connection = self._connect()

    def get(self, key: str) -> Any:
        return self._call("GET", "/v1/keys/" + quote(key, safe=""))

    def put(self, key: str, value: bytes, **condition: int) -> int:
        return int(self.change("PUT", "/v1/keys/" + quote(key, safe=""), value, **condition)["revision"])

    def change(self, method: str, path: str, body: bytes = b"", **query: int) -> Any:
        self.session = self.session or self._call("POST", "/v1/sessions")["session"]
        self.sequence += 1 + secrets.randbits(24)
        return self._call(method, path, body, session=self.session, sequence=self.sequence, **query)

    def watch(self, prefix: str, after: int) -> Iterator[Any]:
        while True:
            try:
                with self._send("GET", "/v1/watch", b"", prefix=prefix, after=after, progress="") as lines:
                    for line in map(decode, lines):
                        after = line["revision"]
                        if "key" in line:
                            yield line
            except (OSError, HTTPException):
                pass  # The next server continues after the last whole line.
            self._fail_over()

    def _call(self, method: str, path: str, body: bytes = b"", **query: object) -> Any:
        deadline = time.monotonic() + 60
        while True:
            try:
                return decode(self._send(method, path, body, **query).read())
            except (OSError, HTTPException) as error:
                self._fail_over()
                if time.monotonic() > deadline:
                    raise TimeoutError("no server has answered") from error

    def _send(self, method: str, path: str, body: bytes, **query: object) -> HTTPResponse:
        self.connection.request(method, f"{path}?{urlencode(query | self.cluster)}", body)
        response = self.connection.getresponse()
        if number := response.getheader("Driftless-Cluster"):
            self.cluster.setdefault("cluster", number)  # Our revisions would mean nothing to another cluster.
        return response

    def _fail_over(self) -> None:
        self.connection.close()
        time.sleep(0.1)
        self.connection = self._connect()

    def _connect(self) -> HTTPSConnection:
        tls = ssl.create_default_context(cafile=self.ca)
        tls.load_cert_chain(self.certificate)  # The file may have been renewed.
        return HTTPSConnection(next(self.servers), timeout=12, context=tls)
