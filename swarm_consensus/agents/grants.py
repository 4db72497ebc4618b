"""What an assistant may change, as swarm.yaml says it: tools by name, and for what."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.agents.texts import quoted
from swarm_consensus.protocols.names import folded


class Grants:
    """
    The changes that are granted.

    :param granted: names of tools, such as `stop_robots`, or `propose:target`, which also grants
        subjects below it, such as `target/7`.
    :param confirmed: likewise, those that a person has to confirm each time; also where `granted`
        names them, too. These cover any spelling of a name, but grant only the exact one.
    """

    def __init__(self, granted: Iterable[str] = (), confirmed: Iterable[str] = ()) -> None:
        self._confirmed = tuple(confirmed)
        self._granted = (*granted, *self._confirmed)

    def refusal(self, tool: str, name: str = '') -> str:
        """
        Return why a change is not granted; '' where it is.

        :param name: of what is to be changed.
        """
        if _named(self._granted, tool, name):
            return ''
        what = quoted(f'{tool}:{name}' if name else tool)
        return (
            f'NOT GRANTED, and nothing has changed. Only a person can grant it, by '
            f'`agents: {{grants: [{what}]}}` in swarm.yaml'
        )

    def needs_yes(self, tool: str, name: str = '') -> bool:
        """Return whether a granted change waits for the yes of a person."""
        path = _folded_path(name)
        for rule in self._confirmed:
            confirmed, _, below = rule.partition(':')
            prefix = _folded_path(below)
            if confirmed == tool and path[: len(prefix)] == prefix:
                return True
        return False


def _folded_path(name: str) -> list[str]:
    return [part for part in map(folded, name.split('/')) if part]


def _named(grants: Iterable[str], tool: str, name: str) -> bool:
    for grant in grants:
        granted, colon, below = grant.partition(':')
        if granted == tool and (not colon or name == below or name.startswith(f'{below}/')):
            return True
    return False
