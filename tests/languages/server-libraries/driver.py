"""Runs each line of input as a command against the installed Python library, in the JSON format of driver.mjs."""

import base64
import functools
import json
import pickle
import re
import signal
import sys
import threading

from google.protobuf.json_format import MessageToDict
from google.protobuf.message import Message
from parley import Parley, ParleyError, verify_send_hook, verify_webhook

get_client = functools.cache(Parley)


def decode_data(fields):
    return {**fields, "data": base64.b64decode(fields["data"])} if isinstance(fields.get("data"), str) else fields


@functools.cache
def to_snake_case(name):
    return re.sub("[A-Z]", lambda match: "_" + match[0].lower(), name)


def to_fields(value):
    if isinstance(value, list):
        return [to_fields(item) for item in value]
    if not isinstance(value, dict):
        return value
    return {to_snake_case(k): v if k.startswith("custom") else to_fields(v) for k, v in value.items()}


def to_json(message: Message):
    result = MessageToDict(message, always_print_fields_with_no_presence=True)
    return {k: int(v) if k in ("sequence", "timeMs", "sizeBytes") else v for k, v in result.items()}


def emit(**line):
    print(json.dumps(line, default=to_json), flush=True)


def verify(isSendHook=False, **signed):
    try:
        return (verify_send_hook if isSendHook else verify_webhook)(**signed)
    except ParleyError as error:
        return error.reason


def handle_event(event):
    if "failAt" in command and event.data.get("content") == command["failAt"]:
        raise ParleyError("HANDLER", "failed")
    emit(event=event)


def run(method, request, options):
    if method == "list_methods":
        return [re.sub("_(.)", lambda match: match[1].upper(), name) for name in dir(Parley)]
    if method == "verify":
        return [verify(**case) for case in request["cases"]]
    timeout = options["timeoutMs"] / 1000 if "timeoutMs" in options else None
    parley = get_client(command["url"], command["token"])
    parley = parley.with_options(timeout=timeout, idempotency_key=options.get("idempotencyKey"))
    fields = to_fields(request)
    if method == "consume_events":
        stop = threading.Event()
        signal.signal(signal.SIGTERM, lambda *_: stop.set())
        from_earliest = fields.pop("from", "") == "earliest"
        return parley.consume_events(handle_event, **fields, from_earliest=from_earliest, stop=stop)
    if method == "stream_message":
        return parley.stream_message(**fields).status
    if method == "download_file":
        return base64.b64encode(parley.download_file(**fields)).decode()
    result = getattr(parley, method)(**fields)
    return {"items": list(result), "incomplete": result.incomplete} if method.startswith("iterate") else result


for line in sys.stdin:
    command = json.loads(line, object_hook=decode_data)
    try:
        emit(result=run(to_snake_case(command["method"]), command.get("request", {}), command.get("options", {})))
    except ParleyError as raised:
        # A task queue passes exceptions between processes in this way.
        error = pickle.loads(pickle.dumps(raised))
        details = {
            "reason": error.reason,
            "message": str(error),
            "retryable": error.retryable,
            "retryAfterMs": error.retry_after * 1000,
            "requestId": error.request_id,
            "idempotencyKey": error.idempotency_key,
            "failures": [[position, cause.reason] for position, cause in getattr(error, "failures", [])],
        }
        emit(error=details)
