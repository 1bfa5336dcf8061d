"""Verifies Standard Webhooks signatures."""

import base64
import hmac
import json
import re
import time
from collections.abc import Iterable
from datetime import datetime
from typing import Any, Protocol

from ._errors import ParleyError
from .events.v1.events_pb2 import TopicEvent

_TOLERANCE_SECONDS = 300


class Headers(Protocol):
    """A dict, or the request headers of Flask, Django, Starlette or http.server."""

    def items(self) -> Iterable[tuple[str, str]]: ...


def verify_webhook(*, secret: str, body: bytes | str, headers: Headers) -> TopicEvent:
    """Returns the event of a webhook request, or raises `BAD_SIGNATURE`. Pass the body exactly as it arrived."""
    payload = _verify_signature(secret, body, headers)
    sent = datetime.fromisoformat(payload["timestamp"])
    return TopicEvent(
        event_id=payload["eventId"],
        topic=payload["topic"],
        type=payload["type"],
        key=payload["key"],
        time_ms=round(sent.timestamp() * 1000),
        data=payload["data"],
    )


def verify_send_hook(*, secret: str, body: bytes | str, headers: Headers) -> dict[str, Any]:
    """Returns the JSON body of a send hook request, or raises `BAD_SIGNATURE`."""
    return _verify_signature(secret, body, headers)


def _verify_signature(secret: str, body: bytes | str, headers: Headers) -> dict[str, Any]:
    key = _decode_secret(secret)
    if not isinstance(body, bytes | bytearray | str):
        raise ParleyError("BAD_OPTION", "body must be the raw text or bytes, not parsed JSON")
    values = {name.lower(): value for name, value in headers.items()}
    try:
        webhook_id, timestamp, signatures = (values[f"webhook-{name}"] for name in ("id", "timestamp", "signature"))
    except KeyError as error:
        raise ParleyError("BAD_SIGNATURE", f"{error.args[0]} is missing; pass all of the request's headers") from None
    if not re.fullmatch(r"[0-9]{1,12}", timestamp) or abs(time.time() - int(timestamp)) > _TOLERANCE_SECONDS:
        raise ParleyError(
            "BAD_SIGNATURE", "webhook-timestamp is more than five minutes from now; check both machines' clocks"
        )
    content = _encode(body) if isinstance(body, str) else body
    mac = hmac.digest(key, _encode(f"{webhook_id}.{timestamp}.") + content, "sha256")
    expected = b"v1," + base64.b64encode(mac)
    if not any(hmac.compare_digest(signature, expected) for signature in _encode(signatures).split(b" ")):
        raise ParleyError(
            "BAD_SIGNATURE", "the signature does not match; check the secret, and pass the body unchanged"
        )
    payload: dict[str, Any] = json.loads(content)
    return payload


def _decode_secret(secret: str) -> bytes:
    match = re.fullmatch(r"whsec_([A-Za-z0-9+/]{16,})={0,2}", (secret or "").strip())
    if match is None or len(match[1]) % 4 == 1:
        raise ParleyError("BAD_OPTION", "secret must be the signing secret: whsec_ and base64")
    return base64.b64decode(match[1], padded=False)


def _encode(text: str) -> bytes:
    return text.encode(errors="surrogatepass")
