"""
The rights that a role can have, and the built-in roles (docs/roles.md).

A role lists rights as `agents: grants` does: `add_task`, or `propose:mode`, which also covers the
names below it, such as `mode/7`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

ROBOT, OPERATOR, OBSERVER = 'robot', 'operator', 'observer'
# Every role has this right.
STOP_ROBOTS = 'stop_robots'
MANAGE_KEYS = 'manage_keys'

# Each right, with the kind of name that may follow its colon; '' if it takes none.
RIGHTS: Mapping[str, str] = {
    'propose': 'subject',
    'remember': 'kind',
    'add_task': 'task',
    'cancel_task': 'task',
    'begin_mission': 'name',
    'signal_mission': 'mission',
    'recall': '',
    'read_events': '',
    'look': '',
    STOP_ROBOTS: '',
    'release_stop': '',
    'change_members': '',
    MANAGE_KEYS: '',
}
BUILT_IN_ROLES: Mapping[str, tuple[str, ...]] = {ROBOT: (), OPERATOR: tuple(RIGHTS), OBSERVER: ()}


def covers(rights: Iterable[str], right: str, scope: str = '') -> bool:
    """Return whether a list of rights includes `right` for the name `scope`."""
    for each in rights:
        granted, colon, below = each.partition(':')
        if granted == right and (not colon or scope == below or scope.startswith(f'{below}/')):
            return True
    return False
