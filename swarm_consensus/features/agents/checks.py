"""Checks that the assistant grants in swarm.yaml name existing tools."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from swarm_consensus.core.settings.draft import SwarmDraft
from swarm_consensus.core.settings.problems import Problem, did_you_mean, listed
from swarm_consensus.features.agents.settings import CHANGES


def _grants_are_tools(draft: SwarmDraft) -> Iterator[Problem]:
    for grants in map(draft.agents.get, ('grants', 'confirm')):
        if grants is None or not isinstance(grants.value, list):
            continue
        for grant in map(str, grants.value):
            tool, colon, _ = grant.partition(':')
            problem = ''
            if tool not in CHANGES:
                hint = did_you_mean(tool, CHANGES) or f'; there are {listed(CHANGES)}'
                problem = f'there is no tool "{tool}" to grant{hint}'
            elif colon and not CHANGES[tool]:
                problem = f'{tool} takes no name; write `{tool}` alone'
            if problem:
                yield Problem(grants.line, f'{grants.path}: {problem}')


AGENT_CHECKS: tuple[Callable[[SwarmDraft], Iterator[Problem]], ...] = (_grants_are_tools,)
