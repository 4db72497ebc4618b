"""Permissions from swarm.yaml: the tools an assistant may use, and on which names."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.core.base.names import folded
from swarm_consensus.core.radio.keys.rights import (
    covers,
    format_right,
    missing_right,
    suggest_rules,
)
from swarm_consensus.features.agents.texts import quoted


class Grants:
    """
    The changes that an assistant is allowed to make.

    :param granted: names of tools, such as `stop_robots`, or `propose:target`, which also grants
        subjects below it, such as `target/7`. A reserved name needs its feature's right too.
    :param confirmed: grants in the same format that need human approval each time, even if also in
        `granted`. They require approval for any spelling of a name, but grant only the exact one.
    """

    def __init__(self, granted: Iterable[str] = (), confirmed: Iterable[str] = ()) -> None:
        rules = tuple(confirmed)
        self._granted = (*granted, *rules)
        # A misspelt rule must not let a change pass without approval.
        self._confirmed = (*rules, *(each for rule in rules for each in suggest_rules(rule)))

    def refusal(self, tool: str, name: str = '') -> str:
        """
        Return why a change is not granted, or '' if it is.

        :param name: name of the object to change.
        """
        if not covers(self._granted, tool, name):
            missing, why = format_right(tool, name), ''
        elif missing := missing_right(self._granted, tool, name):
            why = f' The swarm uses the name {quoted(name)} internally; choose another one.'
        else:
            return ''
        return (
            f'NOT GRANTED, and nothing has changed.{why} Only a person can grant it, by '
            f'`agents: {{grants: [{quoted(missing)}]}}` in swarm.yaml'
        )

    def needs_yes(self, tool: str, name: str = '') -> bool:
        """Return whether a granted change needs human approval."""
        path = _folded_path(name)
        for rule in self._confirmed:
            confirmed, _, below = rule.partition(':')
            prefix = _folded_path(below)
            if confirmed == tool and path[: len(prefix)] == prefix:
                return True
        return False


def _folded_path(name: str) -> list[str]:
    return [part for part in map(folded, name.split('/')) if part]
