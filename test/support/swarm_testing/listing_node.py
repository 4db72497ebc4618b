"""A consensus_node that prints the package modules it has loaded when it shuts down."""

from __future__ import annotations

from collections.abc import Callable
import json
import sys

from swarm_consensus.core.ros.node import consensus_node

MARK = 'loaded modules: '
GENERATED = ('msg', 'srv', 'action')


def loaded() -> list[str]:
    """Return the names of the loaded modules inside the package."""
    names = []
    for name, module in tuple(sys.modules.items()):
        package, _, inner = name.partition('.')
        file = getattr(module, '__file__', None) if package == 'swarm_consensus' else None
        if file and file.endswith('.py') and inner.partition('.')[0] not in GENERATED:
            names.append(inner)
    return names


class ListingNode(consensus_node.ConsensusNode):
    """Prints the modules before shutdown loads any more."""

    def leave(self) -> Callable[[], bool]:
        """Print the modules, and leave the swarm."""
        print(MARK + json.dumps(loaded()), flush=True)
        return super().leave()


if __name__ == '__main__':
    consensus_node.ConsensusNode = ListingNode  # type: ignore[misc]
    sys.exit(consensus_node.main())
