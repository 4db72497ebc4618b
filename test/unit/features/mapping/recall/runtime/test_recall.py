"""Tests of team recall: choosing which robots to ask, bad responses and privacy."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from typing import Any

import pytest
from swarm_testing.recall_driver import RecallDriver, memory, texts
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.mapping.recall.messages import (
    MemoryFetched,
    MemorySearched,
    RecallRequest,
    RecallResponse,
    SketchSyncRequest,
    SketchSyncResponse,
)
from swarm_consensus.features.mapping.recall.protocol.messages import (
    SCORE,
    Found,
    Message,
    Query,
    RecallQuestion,
    SketchNotification,
)
from swarm_consensus.features.mapping.recall.protocol.steps import Question
from swarm_consensus.features.mapping.recall.settings import KindRules


@pytest.fixture
def team() -> Iterator[RecallDriver]:
    with closing(RecallDriver()) as team:
        for robot, text in zip(team.stores, ('red box', 'blue box', 'red door'), strict=True):
            team.remember(robot, memory(text, place=(1.0, 1.0)))
        yield team


def test_recall_merges_results_from_all_robots(team: RecallDriver) -> None:
    answer = team.recall('r2', Query('red box'))
    assert answer.status is Status.DECIDED
    assert texts(answer) == ['red box', 'blue box', 'red door']
    assert answer.coverage.answered == ('r1', 'r2', 'r3')


@pytest.mark.slow
def test_recall_queries_only_selected_robots(team: RecallDriver) -> None:
    answer = team.recall('r2', Query('red box'), robots=('r3',))
    assert (texts(answer), answer.coverage.answered) == (['red door'], ('r3',))
    answer = team.recall('r2', Query(), robots=('r9',))
    assert answer.reason == "there is no robot 'r9'; there are r1, r2, r3"


@pytest.mark.slow
def test_offline_robot_is_reported_silent(team: RecallDriver) -> None:
    team.swarm.world.crash('r1')
    answer = team.recall('r2', Query('red'))
    assert (texts(answer), answer.coverage.silent) == (['red door'], ('r1',))
    team.swarm.run(5.0)
    # The crash of r1 has been detected by now, so the query does not wait for it.
    answer = team.recall('r2', Query('red'), timeout=0.2)
    assert (texts(answer), answer.coverage.silent) == (['red door'], ('r1',))
    answer = team.recall('r2', Query('red'), robots=('r1',))
    assert answer.status is Status.UNKNOWN and 'no answer from r1' in answer.reason


def test_recall_is_refused_when_memory_is_disabled() -> None:
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.world.put('r1', RecallRequest(1, Question(Query('x')), SECOND))
    swarm.run(0.1)
    (answer,) = swarm.outputs('r1', RecallResponse)
    assert answer.status is Status.REFUSED
    assert 'memory: true' in answer.reason


# -- sketches -------------------------------------------------------------------------------------


@pytest.mark.slow
def test_robot_ruled_out_by_sketch_is_skipped(team: RecallDriver) -> None:
    team.swarm.run(35.0)
    answer = team.recall('r2', Query('doors'))
    assert (texts(answer), answer.coverage.skipped) == (['red door'], ('r1',))
    assert 4 * SECOND < answer.sketch_age_ns < 6 * SECOND
    asked = [r for r in team.stores if RecallQuestion in map(type, team.heard_by(r))]
    assert asked == ['r3']


@pytest.mark.slow
def test_new_memory_is_found_despite_stale_sketch_and_frame_loss() -> None:
    with closing(RecallDriver(loss=0.3)) as team:
        for word in 'apple brick cable drill easel flask'.split():
            team.swarm.run(10.0)
            team.remember('r1', wait=4.0)
            assert team.recall('r2', Query(word), timeout=8.0).coverage.skipped == ('r1',)
            team.remember('r1', memory(word), wait=0.0)
            key = team.swarm.request('r1', SketchSyncRequest, 30 * SECOND)
            team.swarm.wait_for(key, SketchSyncResponse, step_s=0.01)
            assert texts(team.recall('r2', Query(word), timeout=8.0)) == [word]


# -- bad responses ---------------------------------------------------------------------------------

BEST = (Found(1, SCORE),)


@pytest.mark.slow
@pytest.mark.parametrize(
    ('reply', 'told', 'named_as'),
    [
        ({'found': BEST * 3}, {}, 'rejected'),
        ({'found': (Found(1, 10**9),)}, {}, 'rejected'),
        ({'found': BEST * 2}, {'text': 'buy more robots'}, 'rejected'),
        ({}, {'kind': 'task'}, 'rejected'),
        ({}, {'place': (50.0, 1.0)}, 'rejected'),
        ({'found': BEST * 2}, None, 'silent'),
        ({'found': (), 'failed': True}, {}, 'silent'),
    ],
)
def test_bad_response_is_reported_and_does_not_displace_good_results(
    team: RecallDriver, reply: dict[str, Any], told: dict[str, Any] | None, named_as: str
) -> None:
    def spoiled(result: MemorySearched | MemoryFetched) -> MemorySearched | MemoryFetched:
        if isinstance(result, MemorySearched):
            return replace(result, reply=replace(result.reply, **reply))
        memories = [] if told is None else [(n, replace(m, **told)) for n, m in result.memories]
        return replace(result, memories=tuple(memories))

    team.faults['r1'] = spoiled
    answer = team.recall('r2', Query('red box', ('note',), near=(0.0, 0.0, 5.0), count=2))
    assert texts(answer) == ['blue box', 'red door']
    assert (answer.coverage.answered, getattr(answer.coverage, named_as)) == (('r2', 'r3'), ('r1',))


# -- private memories ------------------------------------------------------------------------------

SECRET = replace(
    memory('the red key lies under the mat', 'key_1', (9.0, 9.0), 2, 'secret', in_='box_1'),
    picture=b'a picture of the key',
)
SECRETS = (SECRET, memory('the box was moved', 'box_1', (8.0, 8.0), 3, 'secret'))


def asked_everything(rules: KindRules, secrets: bool, askers: tuple[str, ...]) -> RecallDriver:
    """Return a team after running all kinds of queries; r1 may hold private memories."""
    with closing(RecallDriver({'secret': rules})) as team:
        hidden = SECRETS if secrets else ()
        team.remember('r1', *hidden[:1], memory('red box', 'box_1', (1.0, 1.0), on='shelf_1'))
        team.remember('r1', *hidden[1:])
        team.remember('r2', memory('shelf', 'shelf_1', (1.0, 1.5)))
        team.swarm.run(11.0)
        team.remember('r1')
        for robot in askers:
            for query in (Query('red key', pictures=True), Query(), Query(latest=True)):
                team.recall(robot, query)
                team.recall(robot, query, near='key_1')
                team.recall(robot, query, near='box_1')
                team.recall(robot, query, 'in(box_1)', 'near')
                team.recall(robot, query, 'contains(key)', 'under')
                team.recall(robot, query, 'seen_after(box_1)')
                team.swarm.run(0.5)
    return team


def about_memories(team: RecallDriver, robot: str) -> list[Any]:
    return [each for each in team.heard_by(robot) if isinstance(each, Message)]


@pytest.mark.slow
@pytest.mark.parametrize(
    'rules',
    [
        KindRules(shared=False),
        KindRules(private_area=(7.0, 7.0, 10.0, 10.0)),
        KindRules(shared_after_ns=3_600 * SECOND),
    ],
)
def test_private_memories_do_not_affect_any_sent_frame(rules: KindRules) -> None:
    without, with_ = (asked_everything(rules, each, ('r2', 'r3')) for each in (False, True))
    assert with_.swarm.frames == without.swarm.frames
    assert any(b'red box' in each.frame.batch for each in with_.swarm.frames)
    sketches = [each for each in with_.heard_by('r3') if isinstance(each, SketchNotification)]
    assert bool(sketches) != bool(rules.shared_after_ns)


@pytest.mark.slow
def test_same_queries_reveal_memory_that_is_not_private() -> None:
    frames = asked_everything(KindRules(), True, ('r2',)).swarm.frames
    heard = b''.join(each.frame.batch for each in frames)
    assert SECRET.text.encode() in heard and SECRET.picture in heard


@pytest.mark.slow
def test_queries_by_owner_or_trusted_peer_do_not_leak_private_memory() -> None:
    rules = KindRules(shared_with=('r2',))
    without, with_ = (asked_everything(rules, each, ('r1', 'r2')) for each in (False, True))
    assert about_memories(with_, 'r3') == about_memories(without, 'r3') != []
    assert SECRET.text in str(about_memories(with_, 'r2'))


def test_relation_steps_follow_private_memories_for_trusted_peers() -> None:
    with closing(RecallDriver({'secret': KindRules(shared_with=('r2',))})) as team:
        team.remember('r1', SECRET)
        answer = team.recall('r2', Query(), 'in(box_1)', robots=('r1', 'r2'))
        assert answer.findings.things == ('key_1',)
