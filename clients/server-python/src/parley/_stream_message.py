"""Shows tokens as a live preview, and then stores them as a message."""

import codecs
import re
import uuid
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Literal

from ._errors import ParleyError
from ._preview import Preview
from ._progress import find_progress
from ._retries import Caller
from ._split_markdown import MARKDOWN_MAX, split_markdown
from .client.v1.messages_pb2 import Commit
from .server.v1.server_pb2 import SendMessageRequest, SendTypingRequest

_SEND_PATH = "/parley.server.v1.ServerService/SendMessage"
# The server would reject the whole answer for one of these characters.
_CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]")


@dataclass
class StreamResult:
    status: Literal["complete", "stopped", "duplicate"] = "complete"
    """`stopped` if a reader stopped the answer, or `duplicate` if a message with its key was already stored."""
    commits: list[Commit] = field(default_factory=list)
    """One for each stored message. An empty answer has none, and a long answer has several."""


class MessageStream:
    def __init__(self, caller: Caller, target: SendTypingRequest, idempotency_key: str) -> None:
        self._caller = caller
        self._target = target
        self._key = idempotency_key or caller.idempotency_key or str(uuid.uuid4())
        self._progress = find_progress(self._key)
        self._result = StreamResult()
        # Drops lone surrogates, but holds a final one until the next token, which may complete the pair.
        self._decoder = codecs.getincrementaldecoder("utf-16-le")("ignore")
        self._preview = self._open_preview("")

    def run(self, tokens: Iterable[str | None]) -> StreamResult:
        try:
            self._read(tokens)
            self._store(self._preview.markdown)
        except BaseException:
            self._preview.withdraw()
            raise
        return self._result

    def _read(self, tokens: Iterable[str | None]) -> None:
        if not isinstance(tokens, Iterable):
            raise ParleyError("BAD_OPTION", "tokens must be a synchronous iterable, such as a generator")
        try:
            if self._check_end():
                return
            for token in tokens:
                if self._check_end():
                    return
                self._append(token or "")
            self._check_end()
        finally:
            getattr(tokens, "close", lambda: None)()

    def _check_end(self) -> bool:
        if self._preview.error:
            raise self._preview.error
        if self._preview.is_duplicate:
            self._result.status = "duplicate"
        elif self._preview.is_stopped and self._result.status == "complete":
            self._result.status = "stopped"
        return self._result.status != "complete"

    def _append(self, token: object) -> None:
        if not isinstance(token, str):
            raise ParleyError("BAD_OPTION", "each token must be a string; yield the text of the model's chunks")
        for progress in self._progress:
            progress.record()
        text = self._decoder.decode(token.encode("utf-16-le", "surrogatepass"))
        markdown = self._preview.markdown + _CONTROL.sub("", text)
        if len(markdown) <= MARKDOWN_MAX:
            self._preview.markdown = markdown
            return
        while len(markdown) > MARKDOWN_MAX:
            head, markdown = split_markdown(markdown)
            self._store(head)
            if self._result.status == "duplicate":
                return
        self._check_end()
        self._preview = self._open_preview(markdown)

    def _store(self, markdown: str) -> None:
        self._preview.close()
        if self._result.status == "duplicate":
            return
        if not markdown.strip():
            self._preview.withdraw()
            return
        request = SendMessageRequest(
            conversation=self._target.conversation,
            recipient=self._target.recipient,
            sender=self._target.sender,
            idempotency_key=self._get_part_key(),
            markdown=markdown,
        )
        if self._target.thread_root:
            request.body.message.thread_root = self._target.thread_root
        # Retrying here keeps the text. The consumer's own retry would run the handler, and so the model, again.
        wait_to_retry = next((one.wait_to_retry for one in reversed(self._progress) if one.wait_to_retry), None)
        while True:
            try:
                self._result.commits.append(self._caller.call(_SEND_PATH, request, Commit))
                return
            except ParleyError as error:
                if error.reason == "IDEMPOTENCY_CONFLICT":
                    self._result.status = "duplicate"
                    return
                if not (wait_to_retry and wait_to_retry(error)):
                    raise

    def _get_part_key(self) -> str:
        part = len(self._result.commits)
        return f"{self._key}+{part}" if part else self._key

    def _open_preview(self, markdown: str) -> Preview:
        request = SendTypingRequest(idempotency_key=self._get_part_key(), markdown=markdown)
        request.MergeFrom(self._target)
        return Preview(self._caller, request, lambda: all(progress.is_stalled for progress in self._progress))
