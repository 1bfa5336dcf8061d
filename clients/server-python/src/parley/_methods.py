"""Builds typed methods whose keyword arguments are the fields of a generated request."""

from collections.abc import Callable, Iterable, Iterator
from typing import Any, Concatenate

from google.protobuf.message import Message

from ._errors import ParleyError
from ._retries import Caller


class BaseClient:
    _caller: Caller


class Pager[Item, Response: Message]:
    """Iterates over the items of a list, and requests each page when it is needed."""

    def __init__(
        self, fetch_page: Callable[[str | None], Response], get_items: Callable[[Response], Iterable[Item]]
    ) -> None:
        self._fetch_page = fetch_page
        self._get_items = get_items
        self.incomplete = False
        """True once a page has reported that results may be missing, for example while an index is being built."""

    def pages(self) -> Iterator[Response]:
        """Iterates over whole responses instead."""
        token = None
        # A page can be empty without being the last.
        while token != "":
            page = self._fetch_page(token)
            self.incomplete |= getattr(page, "incomplete", False)
            token = getattr(page, "next_page_token", "")
            yield page

    def __iter__(self) -> Iterator[Item]:
        for page in self.pages():
            yield from self._get_items(page)


def define_method[**Fields, Response: Message](
    request_type: Callable[Fields, Message], response_type: type[Response]
) -> Callable[Concatenate[BaseClient, Fields], Response]:
    name = request_type.__name__.removesuffix("Request")

    def call(client: BaseClient, /, *args: Fields.args, **fields: Fields.kwargs) -> Response:
        try:
            request = request_type(*args, **fields)
        except (TypeError, ValueError) as error:
            advice = "pass the request's fields as snake_case keyword arguments"
            raise ParleyError("BAD_FIELD", f"the {name} request is invalid ({error}); {advice}") from error
        return client._caller.call(f"/parley.server.v1.ServerService/{name}", request, response_type)

    return call


def define_iterator[**Fields, Item, Response: Message](
    method: Callable[Concatenate[BaseClient, Fields], Response],
    get_items: Callable[[Response, dict[str, Any]], Iterable[Item]],
) -> Callable[Concatenate[BaseClient, Fields], Pager[Item, Response]]:
    def iterate(client: BaseClient, /, *args: Fields.args, **fields: Fields.kwargs) -> Pager[Item, Response]:
        def fetch_page(token: str | None) -> Response:
            page_fields: Any = fields if token is None else {**fields, "page_token": token}
            return method(client, *args, **page_fields)

        return Pager(fetch_page, lambda page: get_items(page, fields))

    return iterate
