"""Divides an answer that is too long for one message."""

import re

MARKDOWN_MAX = 8_000
# Leaves room to close a code block.
_HEAD_MAX = MARKDOWN_MAX - 100
_FENCE = re.compile(r"( {0,8}(`{3,20}|~{3,20}))([^`]{0,50})")
# The converter also accepts a fence after other text, such as a list marker.
_BEFORE_FENCE = re.compile(r"^(?!\s*```)(?:(?!```).)+(?=`{3,}[\w#+-]*\s*$)", re.ASCII)
# Such a line more often mentions a fence, or closes an unrecognized one, than opens a block.
_PROSE_AND_BARE_FENCE = re.compile(r"^[-*+>\d.)\s]*[^-*+>\d.)\s`~].*```\s*$", re.ASCII)


def split_markdown(text: str) -> tuple[str, str]:
    """Splits after a paragraph, line or word if possible. A code block continues in the second part."""
    ends = (text.rfind(separator, 0, _HEAD_MAX) + len(separator) for separator in ("\n\n", "\n", " "))
    end = next((index for index in ends if index > _HEAD_MAX / 2), _HEAD_MAX)
    head, rest = text[:end], text[end:]
    opening: re.Match[str] | None = None
    for line in head.split("\n"):
        fence = _FENCE.fullmatch(_BEFORE_FENCE.sub("", line))
        if opening is None:
            opening = None if _PROSE_AND_BARE_FENCE.match(line) else fence
        elif fence and fence[2].startswith(opening[2]) and not fence[3].strip():
            opening = None
    return (head, rest) if opening is None else (f"{head.rstrip()}\n{opening[1]}", f"{opening[0]}\n{rest}")
