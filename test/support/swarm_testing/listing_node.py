"""A consensus_node that prints the package modules it has loaded when it shuts down."""

from __future__ import annotations

from collections.abc import Callable
import json
from pathlib import Path
import sys

from swarm_consensus.core.node import consensus_node

MARK = 'loaded modules: '
GENERATED = ('msg', 'srv', 'action')


def loaded() -> dict[str, int]:
    """Return the line count of each loaded module, by its name inside the package."""
    lines = {}
    for name, module in tuple(sys.modules.items()):
        package, _, inner = name.partition('.')
        file = getattr(module, '__file__', None) if package == 'swarm_consensus' else None
        if file and file.endswith('.py') and inner.partition('.')[0] not in GENERATED:
            lines[inner] = Path(file).read_bytes().count(b'\n')
    return lines


class ListingNode(consensus_node.ConsensusNode):
    """Prints the modules before shutdown loads any more."""

    def leave(self) -> Callable[[], bool]:
        """Print the modules, and leave the swarm."""
        print(MARK + json.dumps(loaded()), flush=True)
        return super().leave()


if __name__ == '__main__':
    consensus_node.ConsensusNode = ListingNode  # type: ignore[misc]
    sys.exit(consensus_node.main())
