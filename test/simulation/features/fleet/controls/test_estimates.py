"""Expected times in the fast world."""

import pytest
from swarm_testing.depot import DOOR, Depot


def expected_s(depot):
    return {each.task: each.done_in for each in depot.listing().tasks if each.done_in >= 0}


def test_estimates_include_the_queue_and_are_unknown_when_the_work_waits():
    depot = Depot(1)
    assert depot.add('first', 'west_1', 'east_1', work=10) and depot.add(
        'second', 'east_3', 'west_3', work=10
    )
    depot.run(3)
    begun_s = depot.swarm.now_s
    expected = expected_s(depot)
    assert len(expected) == 2
    for task in sorted(expected, key=expected.get):
        assert depot.finishes(task)
        assert expected[task] == pytest.approx(depot.swarm.now_s - begun_s, rel=0.25)

    assert depot.add('third', 'west_2', 'east_2')
    assert depot.add('confirmed', 'west_1', 'east_1', confirm_dropoff=True, work=100)
    assert set(expected_s(depot)) == {'third'}
    assert depot.park_all() and not expected_s(depot)
    assert depot.park_all(False) and depot.run(10, lambda: expected_s(depot))
    assert depot.close('door', DOOR) and depot.run(20, lambda: not expected_s(depot))
