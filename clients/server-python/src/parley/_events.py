import dataclasses
import inspect
import threading
from collections.abc import Callable

from google.protobuf.message import Message

from ._errors import ParleyError
from ._retries import BACKOFF_MAX, Caller, Response, logger
from .events.v1 import events_pb2 as pb

# A read cannot be interrupted, so this is also how long an idle consumer can take to stop.
_WAIT_MS = 5_000
_TIMEOUT = 30


def consume_events(
    caller: Caller, request: pb.ReadTopicRequest, handle_event: Callable[[pb.TopicEvent], object], stop: threading.Event
) -> None:
    caller = dataclasses.replace(caller, timeout=_TIMEOUT, idempotency_key=None, stop=stop)
    request.wait_ms = _WAIT_MS
    while not stop.is_set():
        page = _call_until_stopped(caller, "Read", request, pb.ReadTopicResponse)
        if page is None or not page.events:
            continue
        for event in page.events:
            result = handle_event(event)
            if inspect.iscoroutine(result):
                result.close()
                raise ParleyError("BAD_OPTION", "handle_event must not be async, because nothing would await it")
        commit = pb.CommitTopicRequest(topic=request.topic, group=request.group, position=page.position)
        _call_until_stopped(caller, "Commit", commit, pb.CommitTopicResponse)


def _call_until_stopped(caller: Caller, name: str, request: Message, response_type: type[Response]) -> Response | None:
    """Retries through an outage of any length. Returns None if the consumer stops first."""
    while True:
        try:
            return caller.call(f"/parley.events.v1.TopicsService/{name}", request, response_type)
        except ParleyError as error:
            if not error.retryable:
                raise
            logger.warning("The event consumer is waiting after %s", error)
            if caller.stop.wait(error.retry_after + BACKOFF_MAX):
                return None
