"""Parley's library for Python backends."""

import pkgutil

from ._client import Parley, Tokens
from ._errors import BatchError, BatchFailure, ParleyError
from ._methods import Pager
from ._stream_message import StreamResult
from ._webhooks import verify_send_hook, verify_webhook
from .events.v1.events_pb2 import TopicEvent as Event

# An application can generate more of Parley's protobuf packages, such as parley.broker.v1, in its own source tree.
__path__ = pkgutil.extend_path(__path__, __name__)

__all__ = [
    "BatchError",
    "BatchFailure",
    "Event",
    "Pager",
    "Parley",
    "ParleyError",
    "StreamResult",
    "Tokens",
    "verify_send_hook",
    "verify_webhook",
]
