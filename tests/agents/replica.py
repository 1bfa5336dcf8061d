"""The Python version of replica.mjs."""

import json
import sys

import httpx
from parley import Parley, ParleyError

url, token, model_url, member = sys.argv[1:]
parley = Parley(url, token)


def generate(question):
    with httpx.stream("GET", f"{model_url}/{member}/{question}", timeout=None) as response:
        yield from map(json.loads, response.iter_lines())


def answer(event):
    data = event.data
    if event.type != "message_sent" or data.get("senderExternalId") != "ana":
        return
    try:
        outcome = parley.stream_message(
            generate(data["content"]),
            conversation=data["conversationKey"],
            thread_root=int(data.get("threadRoot", 0)),
            sender="agent",
            idempotency_key=event.event_id,
        ).status
    except ParleyError as error:
        outcome = error.reason
    print(data["content"], outcome, flush=True)


parley.consume_events(answer, topic="message-events", group="agent", member=member, progress_timeout=5)
