"""The server side of an HTTP/1.1 connection."""

import json
from collections.abc import Callable
from http import HTTPStatus
from typing import Any, NamedTuple

import h11


class HttpRequest(NamedTuple):
    """An HTTP request. The names of its headers are in lower case."""

    method: str
    target: str
    headers: dict[str, str]
    body: bytes


class HttpConnection:
    """Parses requests and passes them to `handle`, each after the response to the previous one has ended.

    `send` transmits bytes to the client. Empty bytes close the connection.
    """

    def __init__(self, send: Callable[[bytes], None], handle: Callable[[HttpRequest], None]) -> None:
        self._send = send
        self._handle = handle
        self._http = h11.Connection(h11.SERVER)
        self._request = HttpRequest("", "", {}, b"")

    def receive(self, data: bytes) -> None:
        """Process bytes from the client."""
        self._http.receive_data(data)
        self._parse()

    def _parse(self) -> None:
        while self._http.their_state in (h11.IDLE, h11.SEND_BODY):
            try:
                event = self._http.next_event()
            except h11.RemoteProtocolError as error:
                self.respond(error.error_status_hint, str(error))
                return
            if event is h11.NEED_DATA:
                return
            if isinstance(event, h11.Request):
                headers = {name.decode(): value.decode("latin-1") for name, value in event.headers}
                self._request = HttpRequest(event.method.decode(), event.target.decode(), headers, b"")
            elif isinstance(event, h11.Data):
                self._request = self._request._replace(body=self._request.body + event.data)
            else:
                self._handle(self._request)

    def respond(self, status: int, value: Any, *, chunked: bool = False, more: bool = False) -> None:
        """Send `value` as JSON. With `more`, the response is a stream that later calls continue."""
        http = self._http
        data = json.dumps(value, separators=(",", ":")).encode() + b"\n"
        events: list[Any] = [h11.Data(data)] if more else [h11.Data(data), h11.EndOfMessage()]
        if http.our_state is not h11.SEND_BODY:
            size = [] if chunked or more else [("Content-Length", str(len(data)))]
            headers = [("Content-Type", "application/json"), *size]
            events.insert(
                0, h11.Response(status_code=status, headers=headers, reason=HTTPStatus(status).phrase)
            )
        self._send(b"".join(http.send(event) or b"" for event in events))
        if http.our_state is h11.MUST_CLOSE:
            self._send(b"")
        elif not more:
            http.start_next_cycle()
            self._parse()
