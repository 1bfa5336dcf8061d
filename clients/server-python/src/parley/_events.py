import contextlib
import dataclasses
import inspect
import threading
from collections.abc import Callable, Iterator

from google.protobuf.message import Message

from ._errors import ParleyError
from ._progress import Progress, current_events
from ._retries import BACKOFF_MAX, Caller, Response, logger
from .events.v1 import events_pb2 as pb

# A read cannot be interrupted, so this is also how long an idle consumer can take to stop.
_WAIT_MS = 5_000
_TIMEOUT = 30
_RENEW_INTERVAL = 1


def consume_events(
    caller: Caller,
    request: pb.ReadTopicRequest,
    handle_event: Callable[[pb.TopicEvent], object],
    stop: threading.Event,
    progress_timeout: float,
) -> None:
    if not 1 <= progress_timeout <= 3600:
        raise ParleyError("BAD_OPTION", "progress_timeout must be from 1 to 3600 seconds")
    caller = dataclasses.replace(caller, timeout=_TIMEOUT, idempotency_key=None, stop=stop)
    request.wait_ms = _WAIT_MS
    while not stop.is_set():
        page = _call_until_stopped(caller, "Read", request, pb.ReadTopicResponse)
        if page is None or not page.events:
            continue
        with _keep_share(caller, request, Progress(progress_timeout)) as progress:
            for event in page.events:
                current_events[progress] = event.event_id
                result = handle_event(event)
                progress.record()
                if inspect.iscoroutine(result):
                    result.close()
                    raise ParleyError("BAD_OPTION", "handle_event must not be async, because nothing would await it")
            commit = pb.CommitTopicRequest(topic=request.topic, group=request.group, position=page.position)
            _call_until_stopped(caller, "Commit", commit, pb.CommitTopicResponse)


@contextlib.contextmanager
def _keep_share(caller: Caller, read: pb.ReadTopicRequest, progress: Progress) -> Iterator[Progress]:
    request = pb.RenewTopicRequest(topic=read.topic, group=read.group, member=read.member)
    done = threading.Event()

    def renew() -> None:
        while not done.wait(_RENEW_INTERVAL):
            # If renewals fail, as they do before version 0.6.0, another member receives the page too.
            with contextlib.suppress(ParleyError):
                if not progress.is_stalled:
                    caller.call_once("/parley.events.v1.TopicsService/Renew", request, pb.RenewTopicResponse)

    if read.member:
        threading.Thread(target=renew, name="parley-renew", daemon=True).start()
    try:
        yield progress
    finally:
        done.set()
        current_events.pop(progress, None)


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
