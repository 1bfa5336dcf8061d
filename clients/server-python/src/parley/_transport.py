"""Sends one Connect request, which works through any HTTP proxy."""

import base64
import json
import os
import re
import time
from email.utils import parsedate_to_datetime

import httpx
from google.protobuf.message import DecodeError

from ._errors import ParleyError
from .v1.errors_pb2 import ErrorInfo

# Proxies report an outage with various statuses, such as Cloudflare's 521. A static file server rejects POST with 501.
_RETRYABLE_STATUSES = (408, 429, 500, *range(502, 600))
_CHECK_URL = "check that url is your Parley server's address"
# Omits `not_found` and `unimplemented`, which do indicate a wrong URL.
_CONNECT_CODES = re.compile(
    "canceled|unknown|invalid_argument|deadline_exceeded|already_exists|permission_denied|resource_exhausted"
    "|failed_precondition|aborted|out_of_range|internal|unavailable|data_loss|unauthenticated"
)
_QUOTED_CHARS_MAX = 500


class Transport:
    def __init__(self, url: str, token: str) -> None:
        # The errors never quote the values, which are secret if they were swapped.
        self._url = (url or "").strip().rstrip("/")
        if not re.fullmatch(r"https?://(\[[\da-f:.]+\]|[\w.-]+)(:\d{1,5})?(/[^\s?#]*)?", self._url, re.IGNORECASE):
            raise ParleyError(
                "BAD_OPTION", "url must be an address such as https://chat.example.org, without a query or password"
            )
        self._token = (token or "").strip()
        if not re.fullmatch(r"[!-~]+", self._token):
            raise ParleyError(
                "BAD_OPTION",
                "token must be a service token; create one with `parley token create --app NAME --scope server`",
            )
        self._http, self._pid = httpx.Client(), os.getpid()

    def close(self) -> None:
        self._http.close()

    def send(self, path: str, body: bytes, idempotency_key: str, timeout: float, silence: float) -> bytes:
        # Forked workers that shared a connection could read each other's responses.
        if self._pid != os.getpid():
            self._http, self._pid = httpx.Client(), os.getpid()
        headers = {
            "authorization": f"Bearer {self._token}",
            "content-type": "application/proto",
            "connect-protocol-version": "1",
            "user-agent": "parley-server-python/0.8.0",
            "idempotency-key": idempotency_key,
        }
        deadline = time.monotonic() + timeout
        try:
            with self._http.stream("POST", self._url + path, content=body, headers=headers, timeout=silence) as reply:
                content = _read_body(reply, deadline)
        except httpx.TimeoutException as error:
            message = f"{self._url} did not respond to {path} in time; check the server, or raise timeout"
            raise ParleyError("DEADLINE", message) from error
        except httpx.RequestError as error:
            message = f"the request to {self._url} failed ({error}); {_CHECK_URL}, and that the server is running"
            is_tls_error = re.search("CERTIFICATE|WRONG_VERSION|RECORD_LAYER", str(error))
            raise ParleyError("UNREACHABLE", message, retryable=not is_tls_error) from error
        if reply.is_success and reply.headers.get("content-type") == "application/proto":
            return content
        raise _parse_server_error(content) or _to_http_error(self._url, reply, content)

    def download(self, url: str, timeout: float) -> bytes:
        """The URL carries its own authorization, and can point to a bucket."""
        deadline = time.monotonic() + timeout
        try:
            with self._http.stream("GET", self._url + url if url.startswith("/") else url, timeout=timeout) as reply:
                if reply.is_success:
                    return _read_body(reply, deadline)
        except httpx.TimeoutException as error:
            raise ParleyError("DEADLINE", "the download did not finish in time; raise timeout") from error
        except httpx.RequestError as error:
            raise ParleyError("UNREACHABLE", f"the download failed ({error}); try again", retryable=True) from error
        raise ParleyError("UNREACHABLE", f"the download failed (HTTP {reply.status_code}); try again", retryable=True)


def _read_body(reply: httpx.Response, deadline: float) -> bytes:
    content = bytearray()
    # The timeout of httpx applies to each read, so a slow response could outlast it.
    for chunk in reply.iter_bytes():
        if time.monotonic() > deadline:
            raise httpx.ReadTimeout("the response is too slow")
        content += chunk
    return bytes(content)


def _parse_server_error(content: bytes) -> ParleyError | None:
    try:
        body = json.loads(content)
        value = next(detail["value"] for detail in body["details"] if detail["type"] == "parley.v1.ErrorInfo")
        info = ErrorInfo.FromString(base64.b64decode(value, padded=False))
    except ValueError, LookupError, TypeError, StopIteration, DecodeError:
        return None
    return ParleyError(
        info.reason,
        body.get("message", "") + (f"; {_CHECK_URL}" if info.reason == "PROTOCOL_UNSUPPORTED" else ""),
        request_id=info.request_id,
        retry_after=info.retry_after_ms / 1000,
        metadata=info.metadata,
    )


def _describe_connect_error(content: bytes) -> str | None:
    """Describes an error from the Connect protocol layer, which has no reason. Returns None for any other body."""
    try:
        body = json.loads(content)
        code, message = body["code"], body.get("message", "")
        return f"({code}: {message[:_QUOTED_CHARS_MAX]})" if _CONNECT_CODES.fullmatch(code) else None
    except ValueError, LookupError, TypeError:
        return None


def _to_http_error(url: str, reply: httpx.Response, content: bytes) -> ParleyError:
    """Describes a response from a proxy, or from something other than Parley."""
    header = reply.headers.get("retry-after", "")
    try:
        wait = int(header) if header.isdecimal() else parsedate_to_datetime(header).timestamp() - time.time()
    except ValueError:
        wait = 0
    retryable = reply.status_code in _RETRYABLE_STATUSES
    cause = _describe_connect_error(content)
    advice = "check the server and its proxy" if retryable or cause else _CHECK_URL
    if reply.status_code == 413:
        advice = "raise the proxy's limit on the request size, or send a smaller request"
    return ParleyError(
        "UNREACHABLE" if retryable else "BAD_RESPONSE",
        f"{url} returned HTTP {reply.status_code} {cause or 'instead of an API response'}; {advice}",
        retry_after=max(0, wait),
        retryable=retryable,
    )
