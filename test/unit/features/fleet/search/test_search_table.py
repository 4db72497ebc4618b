"""The search table stays consistent and bounded under any order of operations."""

from collections import Counter
from random import Random

import pytest

from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.search.protocol import operations as op
from swarm_consensus.features.fleet.search.protocol import rows, table
from swarm_consensus.features.fleet.tasks.protocol.itinerary import TaskPlace

GRID = rows.SearchGrid(0.0, 0.0, 0.2, 4, 4)


def random_operation(random, known):
    number, robot = max(known.count - random.randrange(4), 0), random.choice('abc')
    about = rows.SeenObject('', 'crate', 0.6, float(random.randrange(20)), 0.0, 0.0)
    view = rows.Viewpoint(robot, 0, TaskPlace(random.uniform(0, 20), 0.0))
    return random.choice(
        [
            op.StartSearch('', '', '', GRID, b'\x0f\xff', 1000),
            op.EndSearch(
                f'search_{random.choice([0, *known.searches])}', rows.SearchPhase(number % 4)
            ),
            op.ReportFloor(number, robot, ((random.randrange(20), random.randrange(9)),), True),
            op.OpenQuestion(about, view, 1000),
            op.SettleQuestion(number, 1, random.choice(list(rows.QuestionPhase)), about, ''),
            op.GiveAnswer(f'question_{random.choice([0, *known.questions])}', '', 'operator'),
            *[op.AddLook(number, view, 1000, random.randint(1, 2), 20)] * 4,
            op.EndLook(random.choice(['', *known.looks]), random.choice(list(rows.LookResult))),
            rows.QuestionImage(number, robot, b'jpeg'),
        ]
    )


@pytest.mark.parametrize('seed', range(5))
def test_random_operations_keep_the_invariants(seed, monkeypatch):
    monkeypatch.setattr(table, 'QUESTIONS_MAX', 3)
    random, state, done = Random(seed), FleetState(), set()
    known = state.of(table.SearchTable)
    for state.index in range(1, 2000):
        operation = random_operation(random, known)
        if (
            state._execute(op.SearchCommand('', 0, 0, operation)).outcome.status
            is op.SearchStatus.DONE
        ):
            done.add(type(operation))
        assert known.looks.keys() == state.tasks.live.keys()
        looks = Counter(each.number for each in known.looks.values())
        assert all(looks[x.number] <= (not x.phase) for x in known.questions.values())
        assert len(known.questions) <= 9 and len(known.searches) <= 2 * table.SEARCHES_MAX
        assert len(known.spent(0)) <= 20
        assert not any(each.seen[0] & 0xF0 for each in known.searches.values())
        assert len(known.images) == sum(len(each.pictured) for each in known.questions.values())
    assert len(done) >= 8
    assert table.SearchTable.restored(known.to_image(), 0).to_image() == known.to_image()
