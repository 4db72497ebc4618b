"""
The rights that a role can have, and the built-in roles (docs/roles.md).

A role lists rights as `agents: grants` does: `add_task`, or `propose:mode`, which also covers the
names below it, such as `mode/7`. The manifests declare the rights, with their ROS names.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping

from swarm_consensus.core.graph.access import READ_TOPICS, Right, Use
from swarm_consensus.core.graph.topics import NAMES
from swarm_consensus.core.manifest import all_manifests

ROBOT, OPERATOR, OBSERVER = 'robot', 'operator', 'observer'
# Every role has this right.
STOP_ROBOTS = 'stop_robots'
MANAGE_KEYS = 'manage_keys'


def _declared() -> Iterator[Right]:
    for name in NAMES:
        if name.stations is not None:
            yield from (*name.stations.rights, *name.stations.cancel, *name.stations.publish)
    for manifest in all_manifests():
        yield from (right for _, right in manifest.rights)
    yield READ_TOPICS


DECLARED_RIGHTS: Mapping[str, Right] = {right.name: right for right in _declared()}
# Each right, with the kind of name that may follow its colon; '' if it takes none.
RIGHTS: Mapping[str, str] = {name: right.scope for name, right in DECLARED_RIGHTS.items()}
BUILT_IN_ROLES: Mapping[str, tuple[str, ...]] = {
    ROBOT: (),
    OPERATOR: tuple(RIGHTS),
    OBSERVER: tuple(name for name, right in DECLARED_RIGHTS.items() if right.use is Use.PUBLIC),
}


def covers(rights: Iterable[str], right: str, scope: str = '') -> bool:
    """Return whether a list of rights includes `right` for the name `scope`."""
    for each in rights:
        granted, colon, below = each.partition(':')
        if granted == right and (not colon or scope == below or scope.startswith(f'{below}/')):
            return True
    return False
