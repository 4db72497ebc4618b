"""Scripted models of a team that brings a robot to each red box (examples/agent_team.py)."""

from __future__ import annotations

from collections.abc import Sequence
import json
import re
from typing import Any

from swarm_consensus.examples.agents.models import Reply, thinking
from swarm_consensus.examples.agents.team import NOT_KNOWN

# Total number of boxes in the scene.
BOXES = 3
TOKENS = 10
REPORT = re.compile(r'\w+: object_\d+ is \w+')

Call = dict[str, Any]


def call(name: str, **arguments: object) -> Call:
    return {'name': name, 'arguments': arguments}


def results(turns: Sequence[dict[str, Any]], name: str) -> list[str]:
    """Return the known results of all calls to a tool."""
    calls = [each for turn in turns for each in turn.get('calls', ()) if each['name'] == name]
    return [each['result'] for each in calls if each['result'] != NOT_KNOWN]


def lead(turns: Sequence[dict[str, Any]]) -> list[Call]:
    """Assign a robot to each unvisited box on the map, then report the red ones."""
    reports = [text for text in results(turns, 'assign') if REPORT.fullmatch(text)]
    if len(set(reports)) >= BOXES:
        red = sorted({text.split()[1] for text in reports if text.endswith('is red')})
        return [call('finish', report=f'red: {", ".join(red)}')]
    visited = {text.split()[1] for text in reports}
    seen = results(turns[-1:], 'find_objects')
    found = [x for x in json.loads(seen[0]) if x['is'] == 'crate'] if seen else []
    return [
        call(
            'assign',
            task=f'visit {box["name"]}',
            what=json.dumps(box),
            skills=['visit'],
            at=[box['x'], box['y']],
        )
        for box in found
        if box['name'] not in visited
    ] or [call('wait', seconds=1), call('find_objects')]


def visit(turns: Sequence[dict[str, Any]]) -> list[Call]:
    """Drive to the task's box and report its colour."""
    box = json.loads(turns[1]['text'].partition(': ')[2])
    if not results(turns, 'go_to'):
        return [call('go_to', x=box['x'], y=box['y'])]
    if colours := results(turns, 'see_colour'):
        return [call('finish', report=f'{box["name"]} is {colours[-1]}')]
    return [call('see_colour')]


def review(turns: Sequence[dict[str, Any]]) -> list[Call]:
    """Accept a report only if the agent called `see_colour`."""
    if 'see_colour' in turns[1]['text']:
        return [call('accept')]
    return [call('reject', why='look at it')]


async def model(turns: Sequence[dict[str, Any]], tools: Sequence[dict[str, Any]]) -> Reply:
    """Reply according to the agent's role, which is inferred from its tools."""
    names = {tool['name'] for tool in tools}
    part = lead if 'assign' in names else review if 'accept' in names else visit
    return Reply('', part(turns), TOKENS)


think = thinking(model)
