"""The console for rich's `Live` and `Progress`."""

from __future__ import annotations

from typing import TYPE_CHECKING, TextIO

from swarm_consensus.core.client.cli.printing import unescaped

if TYPE_CHECKING:
    from rich.console import Console


def live_console(stream: TextIO) -> Console:
    """
    Return a console that writes its colour and cursor codes past `escaped_output`.

    A live display wraps the standard streams again, so a default console would escape those codes.
    """
    # Imported late, so that `swarm --help` does not wait for rich.
    from rich.console import Console

    return Console(file=unescaped(stream))
