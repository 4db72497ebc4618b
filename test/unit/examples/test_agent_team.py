"""Tests that an agent team meets its goal within budget despite bad replies and crashes."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Sequence
import itertools
import json
from typing import Any

import pytest
from swarm_testing import agent_script
from swarm_testing.agent_script import TOKENS, call
from swarm_testing.mission_play import Play

from swarm_consensus.examples import agent_team
from swarm_consensus.features.fleet.missions.engine.payload import unpack
from swarm_consensus.features.fleet.missions.protocol.events import (
    ActivityLost,
    ActivityScheduled,
    Event,
    MissionCompleted,
    MissionFailed,
)

GOAL = 'Bring a robot to each red box.'
MAP = [
    {'name': 'object_1', 'is': 'crate', 'x': 1.0, 'y': 2.0},
    {'name': 'object_2', 'is': 'ball', 'x': 3.0, 'y': 2.0},
    {'name': 'object_3', 'is': 'crate', 'x': 5.0, 'y': 6.0},
    {'name': 'object_4', 'is': 'crate', 'x': 7.0, 'y': 6.0},
]
RED = 'red: object_1, object_4'
both = pytest.mark.parametrize('crash', [False, True], ids=['alive', 'killed'])

Calls = list[dict[str, Any]]


class World:
    """
    Fake robots and scripted models, with optional replies that precede the script.

    :param first: replies that each agent gives, in order, before it follows the script.
    """

    def __init__(self, first: dict[str, Sequence[Calls]] | None = None) -> None:
        self.first = {agent: list(calls) for agent, calls in (first or {}).items()}
        self.asked: Counter[str] = Counter()
        self.heard: dict[str, list[dict[str, Any]]] = {}
        self.colours = iter(['red', 'blue', 'red'])

    def act(self, name: str, given: Any) -> object:
        if name == 'read_map':
            return MAP
        if name == 'colour_ahead':
            return next(self.colours)
        if name != 'think':
            return None
        agent = given['agent']
        self.asked[agent] += 1
        self.heard[agent] = given['turns']
        if self.first.get(agent):
            return {'text': '', 'calls': self.first[agent].pop(0), 'tokens': TOKENS}
        return asyncio.run(agent_script.model(given['turns'], given['tools']))._asdict()


def play(world: World, *, crash: bool = False, **order: Any) -> Play:
    return Play(agent_team.team, {'goal': GOAL, **order}, world.act, crash=crash)


def result_of(event: Event) -> Any:
    assert isinstance(event, MissionCompleted), event
    return unpack(event.result, 'the result')


@pytest.mark.slow
@both
def test_team_visits_each_box_and_the_critic_reviews_the_results(crash: bool) -> None:
    world = World()
    team = play(world, crash=crash)
    assert result_of(team.run()) == {
        'report': RED,
        'tasks': {f'visit object_{number}': 'r1' for number in (1, 3, 4)},
    }
    drives = [given['pose']['pose']['position'] for name, given in team.effects if name == 'drive']
    aside = agent_team.ASIDE_M
    assert [(at['x'] + aside, at['y']) for at in drives] == [(1.0, 2.0), (5.0, 6.0), (7.0, 6.0)]
    assert world.asked['critic'] == 3
    left = unpack(team.worker.query('left', b'null'), 'the answer')
    assert left['tokens'] == 200_000 - TOKENS * world.asked.total()
    assert left['steps'] == 100 - world.asked.total()


@pytest.mark.parametrize(
    ('said', 'answer'),
    [
        (call('fly', to='moon'), "there is no tool 'fly'; there are: find_objects, wait, assign"),
        (call('drive', x=1.0, y=1.0), "there is no tool 'drive'"),
        (call('assign', task='a'), 'missing required field `what`'),
        (call('wait', seconds='long'), 'Expected `float`, got `str`'),
        (call('wait', seconds=-1), 'it must be from 0'),
        ({'name': 'wait', 'arguments': 'no JSON'}, 'Expected `object`, got `str`'),
        (call('assign', task='a', what='b', skills=['fly']), "no robot has the skills ['fly']"),
        (call('assign', task='a', what='b', skills=['visit']), 'only robots can'),
        (call('assign', task='a', what='b', skills=['visit'], at=[1.0]), 'give x and y'),
        (call('assign', task='a' * 61, what='b', skills=[]), 'up to 60 characters'),
    ],
)
def test_invalid_tool_call_has_no_effect_and_gets_a_corrective_reply(
    said: Any, answer: str
) -> None:
    world = World({'leader': [[said]]})
    team = play(world)
    assert result_of(team.run())['report'] == RED
    [told] = [each['result'] for each in world.heard['leader'][2]['calls']]
    assert answer in told
    assert len([name for name, _ in team.effects if name == 'drive']) == 3


def test_model_without_a_tool_call_is_prompted_to_call_one() -> None:
    world = World({'leader': [[]]})
    assert result_of(play(world).run())['report'] == RED
    assert world.heard['leader'][3]['text'].startswith('Call one of your tools: find_objects')


def test_reassigned_task_is_not_executed_again() -> None:
    task = call('assign', task='one', what=json.dumps(MAP[0]), skills=['visit'], at=[1.0, 2.0])
    world = World({'leader': [[task, task], [task]]})
    team = play(world)
    assert result_of(team.run())['report'] == RED
    assert len([name for name, _ in team.effects if name == 'drive']) == 3
    told = agent_script.results(world.heard['leader'], 'assign')
    assert told[:3] == ['r1: object_1 is red'] * 3


def test_critic_rejects_an_unproven_result() -> None:
    world = World({'r1': [[call('finish', report='it is red, believe me')]]})
    world.colours = itertools.repeat('red')
    assert result_of(play(world).run())['report'] == 'red: object_1, object_3, object_4'
    assert world.asked['critic'] == 4


def test_task_finishes_only_after_its_other_tool_calls() -> None:
    both_ends = [
        call('hand_over', note='go on', skills=['visit'], at=[1.0, 2.0]),
        call('finish', report='object_1 is red'),
    ]
    world = World({'r1': [both_ends]})
    world.colours = itertools.repeat('red')
    assert result_of(play(world).run())['report'] == 'red: object_1, object_3, object_4'
    assert world.asked['critic'] == 3


def test_teammate_model_failure_is_reported_to_the_leader() -> None:
    class Broken(World):
        def act(self, name: str, given: Any) -> object:
            if name == 'think' and given['agent'] == 'r1':
                raise ValueError('answers 401')
            return super().act(name, given)

    world = Broken()
    end = play(world, steps=8).run()
    assert isinstance(end, MissionFailed) and 'the budget of steps is spent' in end.message
    told = [each['result'] for turn in world.heard['leader'] for each in turn.get('calls', ())]
    assert "it failed: activity 'think': answers 401" in told


def test_handover_passes_a_note_to_the_next_agent() -> None:
    note = 'it stands behind the door'
    world = World(
        {
            'leader': [[call('assign', task='t', what='{}', skills=['review'])]],
            'critic': [[call('hand_over', skills=['review'], note=note)], [call('accept')]],
        }
    )
    team = play(world, steps=3)
    assert isinstance(team.run(), MissionFailed)
    assert world.heard['critic'][-1]['text'] == f'critic has handed over to you: {note}'


def test_model_call_with_unknown_outcome_is_retried_and_charged_to_the_budget() -> None:
    world = World()
    team = play(world)
    team.settle()
    [number] = team.open
    team.open.clear()
    team.add(ActivityLost(number, 1, True))
    assert result_of(team.run())['report'] == RED
    left = unpack(team.worker.query('left', b'null'), 'the answer')
    assert left['steps'] == 99 - world.asked.total()
    assert left['tokens'] < 200_000 - 1000 - TOKENS * world.asked.total()


@pytest.mark.parametrize(
    ('budget', 'reason', 'questions'),
    [
        ({'steps': 6}, 'the budget of steps is spent; done: nothing', 6),
        ({'tokens': 1000}, 'the budget of tokens is spent; done: nothing', 0),
        ({'seconds': 0.5}, 'not done within 0.5 s; done: nothing', 1),
    ],
)
@both
def test_exhausted_budget_fails_the_mission_with_a_progress_summary(
    budget: dict[str, float], reason: str, questions: int, crash: bool
) -> None:
    world = World({'leader': [[call('wait', seconds=2)]]})
    team = play(world, crash=crash, **budget)
    end = team.run()
    assert isinstance(end, MissionFailed) and reason in end.message, end
    asked = [e for e in team.events if isinstance(e, ActivityScheduled) and e.name == 'think']
    assert len(asked) == questions
    assert not team.timers and not team.open


@pytest.mark.parametrize(
    ('order', 'reason'),
    [
        ({'goal': ''}, 'length >= 1'),
        ({'steps': 0}, 'Expected `int` >= 1'),
        ({'step': 3}, 'unknown field `step`'),
    ],
)
def test_invalid_order_fails_the_mission(order: dict[str, Any], reason: str) -> None:
    end = play(World(), **order).run()
    assert isinstance(end, MissionFailed) and reason in end.message


def test_long_conversations_and_results_fit_into_an_activity() -> None:
    talk: list[Calls] = [[call('wait', seconds='ü' * 400), call('"' * 900)]] * 20
    world = World({'leader': talk})
    team = play(world)
    assert result_of(team.run())['report'] == RED
    longest = max(len(e.input) for e in team.events if isinstance(e, ActivityScheduled))
    assert 10_000 < longest < 16_384


@pytest.mark.parametrize(
    ('colour', 'name'),
    [((0.7, 0.1, 0.1), 'red'), ((0.1, 0.2, 0.8), 'blue'), ((0.5, 0.5, 0.45), 'grey')],
)
def test_rgb_values_map_to_colour_names(colour: tuple[float, float, float], name: str) -> None:
    assert agent_team.named(*colour) == name
