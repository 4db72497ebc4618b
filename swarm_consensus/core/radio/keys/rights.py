"""
The rights that a role can have, and the built-in roles (docs/roles.md).

A role lists rights as `agents: grants` does: `add_task`, or `propose:mode`, which also covers the
names below it, such as `mode/7`. The manifests declare the rights, with their ROS names.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
import re
from typing import Any

from swarm_consensus.core.base.graph.access import READ_TOPICS, Right, Use
from swarm_consensus.core.base.graph.reserved import ReservedName
from swarm_consensus.core.manifest import all_manifests
from swarm_consensus.core.settings.names.topics import NAMES

ROBOT = 'robot'
OPERATOR = 'operator'
OBSERVER = 'observer'
# Every role has this right.
STOP_ROBOTS = 'stop_robots'
MANAGE_KEYS = 'manage_keys'
# A role with this right can also decrypt the frames between robots.
BACK_UP = 'back_up'

RESERVED_NAMES = tuple(each for manifest in all_manifests() for each in manifest.reserved)


def _declared() -> Iterator[Right]:
    for name in NAMES:
        if name.stations is not None:
            yield from (*name.stations.rights, *name.stations.cancel, *name.stations.publish)
    for manifest in all_manifests():
        yield from (right for _, right in manifest.rights)
    yield from (each.right for each in RESERVED_NAMES if each.right)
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


def format_right(right: str, scope: str) -> str:
    """Return a right as a role lists it."""
    return f'{right}:{scope}' if scope else right


def reserved_in_use(robots: Collection[Mapping[str, Any]]) -> list[ReservedName]:
    """Return the names that are reserved on any of some robots, given their parameter values."""
    return [x for x in RESERVED_NAMES if any(values.get(x.enabled_by, True) for values in robots)]


def missing_right(
    rights: Collection[str],
    right: str,
    name: str,
    reserved: Iterable[ReservedName] = RESERVED_NAMES,
) -> str:
    """Return the further right that `rights` lack to use `right` on a reserved name, or ''."""
    for each in reserved:
        if each.right and each.space is DECLARED_RIGHTS[right].changes:
            scope = each.scope_of(name)
            if scope is not None and not covers(rights, each.right.name, scope):
                return format_right(each.right.name, scope)
    return ''


def missing_right_warning(
    rule: str, rights: Collection[str], reserved: Iterable[ReservedName]
) -> str:
    """Return a warning if a rule is for a reserved name and `rights` lack its right, or ''."""
    right, _, name = rule.partition(':')
    missing = missing_right(rights, right, name, reserved)
    return f'"{rule}" is for a reserved name, and needs "{missing}" too' if missing else ''


def suggest_rules(rule: str) -> list[str]:
    """Return the rules that a rule with `*`, commas or a final slash is probably meant to be."""
    right, _, scope = rule.partition(':')
    if not re.search(r'[*,]|/$', scope):
        return [rule]
    names = (each.strip().removeprefix(f'{right}:') for each in scope.split(','))
    # A rule covers the names below it, so the part before a wildcard is the nearest one.
    meant = [format_right(right, name.partition('*')[0].rstrip('/ ')) for name in names if name]
    return list(dict.fromkeys(meant)) or [right]


def misspelling(rule: str) -> str:
    """
    Return how to correct a rule with `*`, commas or a final slash; '' for any other rule.

    Such a rule stays literal. Otherwise an update would widen the rights in existing files.
    """
    meant = suggest_rules(rule)
    if meant == [rule]:
        return ''
    spelling = ', '.join(f'"{each}"' for each in meant)
    if ',' in rule:
        return f'"{rule}" is read as one name; write one rule for each name: {spelling}'
    return (
        f'"{rule}" is taken literally: there are no wildcards, and a name also covers those below '
        f'it; did you mean {spelling}?'
    )
