import contextlib
import dataclasses
import threading
import time
from collections.abc import Callable

from google.protobuf.message import Message

from ._errors import ParleyError
from ._event_runner import EventRunner, Handling, Task
from ._retries import BACKOFF_MAX, Caller, logger
from ._uncommitted_pages import UncommittedPages
from .events.v1 import events_pb2 as pb

ATTEMPTS = 5
UNCOMMITTED_MAX = 100_000
# A read cannot be interrupted, so this is also how long an idle serial consumer can take to stop.
_WAIT_MS = 5_000
_TIMEOUT = 30
_RENEW_INTERVAL = 1
_STOP_POLL_INTERVAL = 0.1
# A member starts no handler if its assignment is older than this, because a lease lasts seven seconds.
_ASSIGNMENT_TIMEOUT = 5
# How long a running handler can delay the handover of its shard.
_HANDOVER_TIMEOUT = 30
_RENEW_PATH = "/parley.events.v1.TopicsService/Renew"


class EventConsumer:
    def __init__(self, caller: Caller, request: pb.ReadTopicRequest, handling: Handling, max_uncommitted: int) -> None:
        if not 1 <= handling.progress_timeout <= 3600:
            raise ParleyError("BAD_OPTION", "progress_timeout must be from 1 to 3600 seconds")
        for name, value in (
            ("concurrency", handling.concurrency),
            ("max_attempts", handling.max_attempts),
            ("max_uncommitted", max_uncommitted),
        ):
            if not (isinstance(value, int) and value >= 1):
                raise ParleyError("BAD_OPTION", f"{name} must be a whole number of at least 1")
        self._caller = dataclasses.replace(caller, timeout=_TIMEOUT, idempotency_key=None)
        self._request = request
        self._request.wait_ms = _WAIT_MS
        self._is_serial = handling.is_serial
        self._max_uncommitted = max_uncommitted
        self._changed = threading.Condition()
        self._runner = EventRunner(handling, self._changed, self._can_start, self._end_event)
        self._pages = UncommittedPages()
        self._ended = threading.Event()
        self._assignment: pb.Assignment | None = None
        self._assigned_at = 0.0
        self._is_paused = False
        self._is_check_due = False

    def run(self, stop: threading.Event) -> None:
        self._caller = dataclasses.replace(self._caller, stop=stop if self._is_serial else self._runner.stopped)
        if self._request.member or not self._is_serial:
            self._start(self._renew, "parley-renew")
        try:
            if self._is_serial:
                self._run_serially(stop)
            elif not stop.is_set():
                self._run_concurrently(stop)
        finally:
            self._ended.set()
        if self._runner.error is not None:
            raise self._runner.error

    def _run_serially(self, stop: threading.Event) -> None:
        while not stop.is_set():
            page = self._call("Read", self._request, pb.ReadTopicResponse)
            if page is None or not page.events:
                continue
            uncommitted = self._pages.add(page.position, len(page.events))
            for event in page.events:
                self._runner.run_here(Task(event, uncommitted))
                self._pages.finish_event(uncommitted)
            self._commit_finished()

    def _run_concurrently(self, stop: threading.Event) -> None:
        """The caller's thread only waits, so that it notices `stop` and KeyboardInterrupt at once."""
        runner = self._runner
        self._start(self._read_pages, "parley-read")
        committer = self._start(self._commit_pages, "parley-commit")
        try:
            # A signal handler that sets `stop` would deadlock if it interrupted `stop.wait` on the same thread.
            while not stop.is_set() and not runner.stopped.wait(_STOP_POLL_INTERVAL):
                pass
            with self._changed:
                runner.stop()
                self._changed.wait_for(lambda: runner.is_idle)
            committer.join()
        except BaseException as error:
            with self._changed:
                runner.fail(error)
            raise

    def _read_pages(self) -> None:
        runner, pages = self._runner, self._pages
        while True:
            with self._changed:
                self._changed.wait_for(lambda: runner.stopped.is_set() or self._make_room() or self._is_check_due)
                if runner.stopped.is_set():
                    return
                self._is_check_due = False
                # The group's own position may be further, if another member has handled this member's share meanwhile.
                if not pages.event_count:
                    self._request.after = ""
            if self._is_paused:
                self._check_assignment()
                continue
            response = self._read()
            with self._changed:
                if response is None or runner.stopped.is_set():
                    return
                if response.HasField("assignment") and not self._apply_assignment(response.assignment):
                    continue
                self._request.after = response.position
                if response.events:
                    page, shards = pages.add(response.position, len(response.events)), response.assignment.event_shards
                    for i, event in enumerate(response.events):
                        runner.add(Task(event, page, shards[i] if shards else None))

    def _make_room(self) -> bool:
        """Returns True if the consumer can read now."""
        is_full = self._pages.event_count >= self._max_uncommitted
        self._is_paused = is_full or not self._runner.has_room
        if self._is_paused:
            self._runner.fail_blocking_event(lambda task: is_full and task.page is self._pages.oldest)
        return not self._is_paused

    def _read(self) -> pb.ReadTopicResponse | None:
        request = pb.ReadTopicRequest(read_ahead=self._describe_read_ahead())
        request.MergeFrom(self._request)
        return self._call("Read", request, pb.ReadTopicResponse)

    def _describe_read_ahead(self) -> pb.ReadAhead:
        with self._changed:
            known = self._assignment or pb.Assignment()
            unfinished = self._runner.list_unfinished(_HANDOVER_TIMEOUT) if self._request.member else []
        busy = {task.shard for task in unfinished if task.shard is not None}
        return pb.ReadAhead(shard_count=known.shard_count, shards=known.shards, busy_shards=busy)

    def _check_assignment(self) -> None:
        """Replaces a read while reading is paused. It never overlaps a read, whose events it could not report."""
        read, known = self._request, self._assignment or pb.Assignment()
        with self._changed:
            # A stalled member lets its lease expire once it has nothing else to do, but must still learn of a seek.
            member = "" if self._runner.is_stalled and not self._runner.is_waiting_to_start else read.member
        ahead = self._describe_read_ahead()
        request = pb.RenewTopicRequest(topic=read.topic, group=read.group, member=member, read_ahead=ahead)
        try:
            assignment = self._caller.call_once(_RENEW_PATH, request, pb.RenewTopicResponse).assignment
        except ParleyError:
            return
        if assignment.shard_count and (member or assignment.seeks > known.seeks):
            # Only a read adds shards, because `after` may be past the dropped events of a regained shard.
            assignment.shards[:] = sorted(set(assignment.shards) & set(known.shards))
            with self._changed:
                self._apply_assignment(assignment)

    def _apply_assignment(self, assignment: pb.Assignment) -> bool:
        """Drops the events that this consumer must no longer handle. Returns False if it must read from the commit."""
        previous = self._assignment or assignment
        self._assignment, self._assigned_at = assignment, time.monotonic()
        # A split moves conversations to other shards.
        is_split = bool(self._request.member) and assignment.shard_count != previous.shard_count
        is_reset = is_split or assignment.seeks > previous.seeks
        if is_reset:
            self._pages.clear()
        lost = set(previous.shards) - set(assignment.shards)
        if is_reset or lost:
            self._runner.drop(lambda task: is_reset or task.shard in lost)
        self._runner.fill_slots()
        return not is_reset

    def _can_start(self) -> bool:
        is_fresh = time.monotonic() - self._assigned_at < _ASSIGNMENT_TIMEOUT
        return not self._request.member or self._assignment is None or is_fresh

    def _end_event(self, task: Task, is_done: bool) -> None:
        if is_done:
            self._pages.finish_event(task.page)
        elif task.shard is not None and not self._runner.stopped.is_set():
            self._pages.drop_event(task.page, task.shard)

    def _commit_pages(self) -> None:
        runner, pages = self._runner, self._pages
        while True:
            with self._changed:
                self._changed.wait_for(lambda: pages.finished or (runner.stopped.is_set() and runner.is_idle))
                if pages.finished is None:
                    return
            self._commit_finished()

    def _commit_finished(self) -> None:
        with self._changed:
            page = self._pages.finished
        if page is None:
            return
        request = pb.CommitTopicRequest(topic=self._request.topic, group=self._request.group, position=page.position)
        request.skipped_shards.extend(page.skipped_shards)
        self._call("Commit", request, pb.CommitTopicResponse)
        with self._changed:
            self._pages.record_commit(page)
            self._changed.notify_all()

    def _renew(self) -> None:
        """Reads also keep the share, so one stalled handler costs it only when there is no room for more events."""
        read, runner = self._request, self._runner
        request = pb.RenewTopicRequest(topic=read.topic, group=read.group, member=read.member)
        while not self._ended.wait(_RENEW_INTERVAL):
            with self._changed:
                self._is_check_due = self._is_paused and self._assignment is not None and not runner.stopped.is_set()
                self._changed.notify_all()
                is_busy = self._pages.event_count > 0 or not runner.is_idle
                is_due = read.member and is_busy and not runner.is_stalled and not self._is_check_due
            # If renewals fail, another member receives the events too.
            with contextlib.suppress(ParleyError):
                if is_due:
                    self._caller.call_once(_RENEW_PATH, request, pb.RenewTopicResponse)

    def _start(self, work: Callable[[], None], name: str) -> threading.Thread:
        def run() -> None:
            try:
                work()
            except Exception as error:
                with self._changed:
                    self._runner.fail(error)

        thread = threading.Thread(target=run, name=name, daemon=True)
        thread.start()
        return thread

    def _call[Response: Message](self, name: str, request: Message, response_type: type[Response]) -> Response | None:
        """Retries through an outage of any length. Returns None if the consumer stops first."""
        while True:
            try:
                return self._caller.call(f"/parley.events.v1.TopicsService/{name}", request, response_type)
            except ParleyError as error:
                if not error.retryable:
                    raise
                logger.warning("The event consumer is waiting after %s", error)
                if self._caller.stop.wait(error.retry_after + BACKOFF_MAX):
                    return None
