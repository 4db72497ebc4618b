"""`swarm stop` asks a small swarm at once, and a large one in waves."""

from concurrent.futures import Future
from itertools import groupby

import pytest

from swarm_consensus.features.stop.cli import all_robots


@pytest.mark.parametrize(('robots', 'waves'), [(10, [10]), (12, [2, 6, 4])])
def test_every_named_robot_is_asked_once(monkeypatch, domain_id, robots, waves):
    searches = []
    asked_in = []
    search = all_robots._Domain.search
    monkeypatch.setattr(
        all_robots._Domain, 'search', lambda *arguments: (searches.append(1), search(*arguments))
    )

    def question(fleet):
        asked_in.append(len(searches))
        answer = Future()
        answer.set_result(True)
        return answer

    named = [f'/absent_{number}' for number in range(robots)]
    _, results = all_robots.ask_all_robots(
        question, bool, domains=[domain_id], named=named, expected=(), find_s=0.0
    )
    assert set(results) == set(named)
    assert [len(list(wave)) for _, wave in groupby(asked_in)] == waves
