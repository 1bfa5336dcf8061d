"""Divides an answer that is too long for one message. This is a port of core/portable/markup/split-markdown.ts."""

import re
from typing import NamedTuple

MARKDOWN_MAX = 8_000
# Leaves room to close a code block.
_HEAD_MAX = MARKDOWN_MAX - 100
# A longer table header is not repeated, so that each message makes progress.
_HEADER_MAX = 2_000
# The indentation and the markers of the quotes and list items that contain a line.
_PREFIX = re.compile(r"(?:[ \t>]|[-*+] |[0-9]{1,9}[.)] ){0,24}")
_FENCE = re.compile(r"`{3,20}(?=[^`]*$)|~{3,20}")
_FENCE_LINE_MAX = 100
_DELIMITER_ROW = re.compile(r"(?=.*\|)(?=.*-)[-:| \t]+$")


class _Line(NamedTuple):
    start: int
    indent: str
    """The prefix with spaces instead of list markers, as it appears on the following lines."""
    is_item: bool
    content: str


def split_markdown(text: str) -> tuple[str, str]:
    """Splits after a paragraph, line, word or sentence. The rest reopens a code block or repeats a table's header."""
    ends = (text.rfind(separator, 0, _HEAD_MAX) + len(separator) for separator in ("\n\n", "\n", " ", "。"))
    end = next((index for index in ends if index > _HEAD_MAX / 2), _HEAD_MAX)
    head, rest = text[:end], text[end:]
    lines = _read_lines(head + rest.partition("\n")[0])
    code, table = _find_open_block(lines)
    if code:
        opening = f"{code.indent}{code.content[:_FENCE_LINE_MAX]}\n"
        return (
            f"{head.rstrip()}\n{code.indent}{_match(_FENCE, code.content)}",
            opening + ("" if head.endswith("\n") else code.indent) + rest,
        )
    header = "".join(f"{line.indent}{_remove_padding(line.content)}\n" for line in table)
    if not table or len(header) > _HEADER_MAX:
        return head, rest
    # A header stays with its first row.
    has_row = lines.index(table[0]) < len(lines) - 3 or not head.endswith("\n")
    return (head, header + rest) if has_row else (text[: table[0].start], text[table[0].start :])


def _remove_padding(row: str) -> str:
    return re.sub(r"-{4,}", "---", re.sub(r" {2,}", " ", row))


def _read_lines(text: str) -> list[_Line]:
    lines, start = [], 0
    for source in text.split("\n"):
        prefix = _match(_PREFIX, source)
        indent = re.sub(r"[^\t>]", " ", prefix)[:40]
        lines.append(_Line(start, indent, bool(prefix.strip(" \t>")), source[len(prefix) :]))
        start += len(source) + 1
    return lines


def _find_open_block(lines: list[_Line]) -> tuple[_Line | None, list[_Line]]:
    """Returns the opening fence of the code, or the first two lines of the table, that continues on the last line."""
    code: _Line | None = None
    table: list[_Line] = []
    previous: _Line | None = None
    for line in lines:
        if code and _leaves_container(line, code):
            code = None
        is_fence = line is not lines[-1] and _FENCE.match(line.content)
        if code:
            if is_fence and _closes_fence(line, code):
                code = None
        elif is_fence:
            code, table = line, []
        elif "|" not in line.content:
            table = []
        elif not table and previous and "|" in previous.content:
            table = [previous, line] if _DELIMITER_ROW.match(line.content) else []
        previous = line
    return code, table


def _leaves_container(line: _Line, opening: _Line) -> bool:
    """A code block ends with its quote, or with the list item that it starts."""
    is_outdented = line.content != "" and line.indent == ""
    return line.indent.count(">") < opening.indent.count(">") or (opening.is_item and is_outdented)


def _closes_fence(line: _Line, opening: _Line) -> bool:
    fence = _match(_FENCE, line.content)
    return (
        not line.is_item
        and fence == line.content.rstrip()
        and fence.startswith(_match(_FENCE, opening.content))
        and line.indent.count(">") == opening.indent.count(">")
        and len(line.indent) < len(opening.indent) + 4
    )


def _match(pattern: re.Pattern[str], text: str) -> str:
    found = pattern.match(text)
    return found[0] if found else ""
