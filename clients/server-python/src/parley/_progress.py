"""Connects a streamed answer to the consumer of its question, so that each token counts as progress."""

import time

PROGRESS_TIMEOUT = 60


class Progress:
    def __init__(self, timeout: float = PROGRESS_TIMEOUT) -> None:
        self._timeout = timeout
        self.record()

    @property
    def is_stalled(self) -> bool:
        return time.monotonic() - self._last > self._timeout

    def record(self) -> None:
        self._last = time.monotonic()


current_events: dict[Progress, str] = {}
"""The event ID that each of this process's consumers is handling."""


def find_progress(idempotency_key: str) -> list[Progress]:
    """Returns the progress of the consumers whose current event's ID is part of the key."""
    found = [progress for progress, event_id in current_events.copy().items() if event_id in idempotency_key]
    return found or [Progress()]
