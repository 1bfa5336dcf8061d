"""Keeps the live preview of one message up to date, with one request in flight."""

import contextlib
import threading
import time
from collections.abc import Callable

from ._errors import ParleyError
from ._retries import Caller
from .client.v1.messages_pb2 import SendTypingResponse
from .server.v1.server_pb2 import SendTypingRequest

_PATH = "/parley.server.v1.ServerService/SendTyping"
_INTERVAL_MIN = 0.1
_HEARTBEAT = 1.0
# These errors come from a proxy or from a server with previews turned off, and say nothing about the message.
_UNSUPPORTED = ("FEATURE_DISABLED", "BAD_RESPONSE")


class Preview:
    def __init__(self, caller: Caller, request: SendTypingRequest, is_stalled: Callable[[], bool]) -> None:
        """Waits for the first update, which reveals whether the message is allowed and still needed."""
        self.markdown = request.markdown
        self.is_stopped = False
        self.is_duplicate = False
        self.error: ParleyError | None = None
        self._caller = caller
        self._request = request
        self._is_stalled = is_stalled
        self._closed = threading.Event()
        self._interval = _INTERVAL_MIN
        self._sent_time = 0.0
        self._update()
        self._thread = threading.Thread(target=self._repeat, name="parley-preview", daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._closed.set()
        self._thread.join()

    def withdraw(self) -> None:
        """If this fails, the preview expires."""
        self.close()
        self._request.markdown, self._request.state = "", "stopped"
        with contextlib.suppress(ParleyError):
            self._caller.call_once(_PATH, self._request, SendTypingResponse)

    def _repeat(self) -> None:
        while not (self._closed.wait(self._interval) or self.is_duplicate or self.error):
            is_due = self._request.markdown != self.markdown or time.monotonic() - self._sent_time >= _HEARTBEAT
            # Another replica takes over a stalled answer, and their previews would alternate.
            if is_due and not self._is_stalled():
                self._update()

    def _update(self) -> None:
        self._request.markdown, self._sent_time = self.markdown, time.monotonic()
        try:
            response = self._caller.call_once(_PATH, self._request, SendTypingResponse)
        except ParleyError as error:
            if error.retryable or error.reason in _UNSUPPORTED:
                self._interval = max(_HEARTBEAT, error.retry_after)
            else:
                self.error = error
            return
        self._interval = max(_INTERVAL_MIN, response.interval_ms / 1000)
        self.is_stopped |= response.stop_requested
        self.is_duplicate |= response.already_sent
