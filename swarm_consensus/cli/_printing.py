"""Lines for any terminal, whatever robots and people have chosen as names, keys and reasons."""

from __future__ import annotations

import codecs
import io
import json
import re
import sys

from swarm_consensus.agents.texts import visible


def escape_unencodable() -> None:
    """
    Have characters that the terminal's encoding lacks printed as escapes such as `\\xe9`.

    By default one of them would end the command in the middle of a list.
    """
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors='backslashreplace')


def escaped(text: str) -> str:
    """Return a text in one line, with escapes for what would move the cursor or set colours."""
    return visible(text)


def print_json(text: str) -> None:
    """Print the result of `json_text`, as ASCII where the output's encoding is not UTF-8."""
    if codecs.lookup(sys.stdout.encoding or 'utf-8').name != 'utf-8':
        text = re.sub(r'[^\x00-~]+', lambda found: json.dumps(found[0])[1:-1], text)
    print(text, flush=True)
