"""Repeats a call with one idempotency key until it succeeds, fails permanently or reaches its deadline."""

import logging
import math
import random
import re
import threading
import time
import uuid
from dataclasses import dataclass, field
from typing import Any

from google.protobuf.message import Message

from ._errors import BatchError, BatchFailure, ParleyError
from ._transport import Transport

# The server remembers a message's key for ten minutes, so a much later retry could store a duplicate.
_TIMEOUT_MAX = 300
_ONCE_TIMEOUT = 3
_BACKOFF_MIN = 0.1
BACKOFF_MAX = 2.0
# HTTP/1.1 has no ping, so a silent attempt is repeated on another connection, in case its host has vanished.
_SILENCE = 4
# Other methods can take most of the deadline, and repeating them would only add load.
_QUICK_METHOD = re.compile(r"/(Get(User|Conversation|Message)|SendMessage|ListMessages|IssueTokens|Read|Commit)$")
# A large request takes longer to send and to run.
_BYTES_PER_SECOND = 10_000

logger = logging.getLogger("parley")


@dataclass(frozen=True)
class Caller:
    transport: Transport
    timeout: float
    idempotency_key: str | None = None
    stop: threading.Event = field(default_factory=threading.Event)
    """Ends the retries early."""

    def __post_init__(self) -> None:
        if not 0 < self.timeout <= _TIMEOUT_MAX:
            raise ParleyError("BAD_OPTION", f"timeout must be above 0 and at most {_TIMEOUT_MAX} seconds")
        if self.idempotency_key is not None and not re.fullmatch(r"[!-~]([ -~]{0,253}[!-~])?", self.idempotency_key):
            raise ParleyError(
                "BAD_OPTION", "idempotency_key must be 1 to 255 printable ASCII characters, without outer spaces"
            )

    def call_once[Response: Message](self, path: str, request: Message, response_type: type[Response]) -> Response:
        """Makes one short attempt, for a periodic call that the next one supersedes."""
        body, key = request.SerializeToString(), str(uuid.uuid4())
        return response_type.FromString(self.transport.send(path, body, key, _ONCE_TIMEOUT, _ONCE_TIMEOUT))

    def call[Response: Message](self, path: str, request: Message, response_type: type[Response]) -> Response:
        body = request.SerializeToString()
        key = self.idempotency_key or str(uuid.uuid4())
        deadline = time.monotonic() + self.timeout
        backoff = _BACKOFF_MIN
        patience = _SILENCE + getattr(request, "wait_ms", 0) / 1000 + len(body) / _BYTES_PER_SECOND
        if not _QUICK_METHOD.search(path):
            patience = math.inf
        partial: BatchError | None = None
        while True:
            try:
                remaining = max(0.001, deadline - time.monotonic())
                # The server may only be slow, so an attempt is abandoned only if the next can wait twice as long.
                silence = patience if remaining >= 3 * patience else remaining
                response = response_type.FromString(self.transport.send(path, body, key, remaining, silence))
                _check_batch(response, partial)
                return response
            except ParleyError as error:
                error.idempotency_key = key
                if error.reason == "DEADLINE":
                    patience = math.inf
                if isinstance(error, BatchError):
                    partial = error
                delay = error.retry_after + backoff * random.uniform(0.5, 1)
                # The next attempt needs some time too. Otherwise, DEADLINE would hide the cause.
                if error.retryable and time.monotonic() + delay + _BACKOFF_MIN < deadline:
                    logger.warning("Retrying %s in %.1f s after %s", path, delay, error)
                    if not self.stop.wait(delay):
                        backoff = min(BACKOFF_MAX, backoff * 2)
                        continue
                if partial is None or partial is error:
                    raise
                raise partial from error


def _check_batch(response: Message, partial: BatchError | None) -> None:
    """Keeps the successes of earlier attempts, because an item with `if_match` fails when its batch is repeated."""
    results: list[Any] = list(getattr(response, "results", []))
    failures = []
    for position, result in enumerate(results):
        if not result.HasField("error"):
            continue
        if partial and not partial.results[position].HasField("error"):
            result.CopyFrom(partial.results[position])
            continue
        item = result.error
        error = ParleyError(item.reason, item.message, retry_after=item.retry_after_ms / 1000)
        failures.append(BatchFailure(position, error))
    if failures:
        raise BatchError(failures, results)
