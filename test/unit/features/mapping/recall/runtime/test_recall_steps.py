"""Tests that relations from several robots form one graph and sightings are merged."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace

import pytest
from swarm_testing.recall_driver import RecallDriver, memory, texts

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.mapping.recall.protocol.messages import Query
from swarm_consensus.features.mapping.recall.protocol.steps import parse_steps

ALL, LATEST = Query(), Query(latest=True)


@pytest.fixture(scope='module')
def team() -> Iterator[RecallDriver]:
    with closing(RecallDriver()) as team:
        team.remember(
            'r1',
            memory('loading dock', 'dock', (0.0, 0.0), 1),
            memory('red box', 'box_1', (1.0, 0.0), 3, 'object', on='shelf_1', seen_by='r1'),
            memory('cone', 'cone_1', (0.0, 1.0), 4, 'object', seen_by='r1'),
        )
        team.remember(
            'r2',
            memory('steel shelf', 'shelf_1', (1.0, 0.0), 2, part_of='rack'),
            memory('red box', 'box_1', (20.0, 0.0), 7, 'object', carried_by='cart', seen_by='r2'),
            replace(memory('cone, is gone', 'cone_1', (0.0, 1.0), 8, 'object'), gone=True),
        )
        team.remember(
            'r3',
            memory('blue box', 'box_2', (1.0, 0.2), 5, 'object', on='shelf_1', seen_by='r3'),
            replace(memory('screws', 'screws', (), 6, in_='box_1'), confidence=0.4),
            memory('charger', 'charger', (), 1, near='dock'),
        )
        yield team


@pytest.mark.slow
@pytest.mark.parametrize(
    ('query', 'steps', 'things'),
    [
        (ALL, ['on(shelf_1)'], 'box_2 box_1'),
        (ALL, ['on(the steel thing)'], 'box_2 box_1'),
        (Query(count=1), ['on(shelf_1)'], 'box_2'),
        (Query('red'), ['on(shelf_1)'], 'box_1'),
        (LATEST, ['on(shelf_1)'], 'box_2'),
        (Query(latest=True, to_ns=4 * SECOND), ['on(shelf_1)'], 'box_1'),
        (ALL, ['part of(rack)', 'on', 'in'], 'screws'),
        (Query(confidence_min=0.5), ['part of(rack)', 'on', 'in'], ''),
        (LATEST, ['part of(rack)', 'on', 'in'], ''),
        (ALL, ['contains(screws)', 'under', 'has_part'], 'rack'),
        (Query('steel'), ['under(box_2)'], 'shelf_1'),
        (Query('wooden'), ['under(box_2)'], ''),
        (ALL, ['Carried-by(cart)'], 'box_1'),
        (ALL, ['carries(box_1)'], 'cart'),
        (ALL, ['seen_by(r1)'], 'cone_1 box_1'),
        (ALL, ['saw(red box)'], 'r2 r1'),
        (LATEST, ['saw(red box)'], 'r2'),
        (ALL, ['near(dock)'], 'cone_1 box_2 box_1 shelf_1 charger'),
        (LATEST, ['near(dock)'], 'box_2 shelf_1 charger'),
        (ALL, ['near(charger)'], 'dock'),
        (ALL, ['near(dock)', 'seen_by(r3)'], 'box_2'),
        (ALL, ['on(shelf_1)', 'seen_after(screws)'], 'box_1'),
        (ALL, ['in(box_1)', 'seen after'], 'cone_1 box_1'),
        (Query(kinds=('object',)), ['seen_before(box_2)'], 'cone_1 box_1'),
        (ALL, ['in(box_2)', 'near'], ''),
        (Query(near=(0.0, 0.0, 2.0), latest=True, count=3), [], 'box_2 shelf_1 dock'),
    ],
)
def test_relation_steps_give_same_result_on_every_robot(
    team: RecallDriver, query: Query, steps: list[str], things: str
) -> None:
    for robot in team.stores:
        answer = team.recall(robot, query, *steps, within_m=2.0)
        assert (answer.status, answer.coverage.silent) == (Status.DECIDED, ())
        assert (answer.findings.things, answer.findings.truncated) == (tuple(things.split()), False)


def test_sightings_of_one_object_are_merged_unless_history_is_requested(team: RecallDriver) -> None:
    (joined,) = team.recall('r3', Query('red')).findings.memories
    assert (joined.memory.place, joined.robot, joined.robots) == ((20.0, 0.0), 'r2', ('r1', 'r2'))
    assert texts(team.recall('r3', Query(about=('cone_1',)))) == ['cone, is gone', 'cone']


@pytest.mark.parametrize('start', ['box_9', 'elephant'])
def test_unknown_start_of_relation_steps_is_refused(team: RecallDriver, start: str) -> None:
    answer = team.recall('r1', ALL, f'on({start})')
    assert answer.status is Status.REFUSED and f"about '{start}'" in answer.reason


def test_oversized_step_result_is_marked_truncated() -> None:
    with closing(RecallDriver()) as team:
        team.remember('r2', *(memory('box', f'box_{n}', on='shelf') for n in range(120)))
        findings = team.recall('r1', ALL, 'on(shelf)', 'under').findings
        assert (findings.things, findings.truncated) == (('shelf',), True)


@pytest.mark.parametrize(
    ('steps', 'reason'),
    [
        (['beside(box)'], 'is no step.*on, in, near'),
        (['on(box'], 'is no step'),
        (['on'], 'must say where it starts'),
        (['on(box)'] * 9, 'up to 8'),
        ([f'on({"x" * 300})'], 'up to 200'),
    ],
)
def test_invalid_relation_step_is_rejected(steps: list[str], reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        parse_steps(steps)
