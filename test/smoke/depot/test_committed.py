"""The level `committed`: decisions are entries of the Raft log, in one order on every robot."""

from __future__ import annotations

import asyncio

import pytest
from swarm_testing.node_probe import NodeProbe
from swarm_testing.polling import until

from swarm_consensus.client import Level, NoAnswerError, Progress, Status
from swarm_consensus.msg import Belief

LABELS = ['stop', 'go', 'yield']


async def believe(probe: NodeProbe, robot: str, subject: str, label: str) -> None:
    """Publish beliefs as a robot's own inference would, until cancelled."""
    publisher = probe.publisher(Belief, f'/{robot}/belief')
    sequence = 0
    while True:  # The first ones may be lost while the endpoints are being matched.
        sequence += 1
        message = Belief(robot=robot, subject=subject, labels=LABELS, sequence=sequence)
        message.header.stamp = probe.node.get_clock().now().to_msg()
        message.log_likelihood = [-0.05 if known == label else -4.0 for known in LABELS]
        publisher.publish(message)
        await asyncio.sleep(0.2)


async def test_a_proposal_is_committed_and_every_robot_reads_it(robot_1, robot_2, robot_3):
    decision = await robot_1.propose('map', 'cellar', b'\x00\xff')
    term = (await robot_1.status()).term
    assert decision.raise_for_status() is decision
    assert decision.answered and decision.status is Status.DECIDED
    assert (decision.subject, decision.choice, decision.value) == ('map', 'cellar', b'\x00\xff')
    assert (decision.level, decision.revision, decision.proposer) == (Level.COMMITTED, 1, 'robot_1')
    assert decision.index > 0 and decision.term == term and decision.stamp_ns > 0

    for client in (robot_1, robot_2, robot_3):
        reading = (await client.read('map')).raise_for_status()
        assert (reading.decision.choice, reading.decision.index) == ('cellar', decision.index)
        assert reading.applied_index >= decision.index and reading.applied_digest


async def test_refused_proposal_returns_a_status_and_the_current_decision(robot_1):
    await robot_1.propose('base', 'north')
    refused = await robot_1.propose('base', 'south', expected_revision=0)
    assert (refused.status, refused.choice) == (Status.REFUSED, 'north')
    assert 'stands at revision 1' in refused.reason
    wrong = await robot_1.propose('sign/9', 'halt')
    assert wrong.status is Status.REFUSED and 'not a label' in wrong.reason


async def test_a_request_id_is_applied_once(robot_1):
    first, second = await asyncio.gather(
        robot_1.propose('once', 'a', request_id='same'),
        robot_1.propose('once', 'a', request_id='same'),
    )
    third = await robot_1.propose('once', 'b', request_id='same')
    assert first.index == second.index == third.index and third.choice == 'a'
    assert (await robot_1.read('once')).decision.revision == 1


async def test_read_log_is_paginated(robot_1):
    made = [await robot_1.propose('page', str(number)) for number in range(5)]
    first = (await robot_1.read_log(made[0].index, 3)).raise_for_status()
    assert [decision.choice for decision in first.decisions] == ['0', '1', '2']
    rest = (await robot_1.read_log(first.decisions[-1].index + 1)).raise_for_status()
    assert [decision.choice for decision in rest.decisions] == ['3', '4']


async def test_an_undecided_subject_has_no_decision_and_decide_times_out(robot_1):
    reading = (await robot_1.read('silence')).raise_for_status()
    assert reading.decision is None and reading.decisions == ()

    # On a busy machine, the client's own timeout may expire first, which gives UNKNOWN.
    decision = await until(
        lambda: robot_1.decide('silence', timeout=0.5), lambda x: x.status is not Status.UNKNOWN
    )
    assert decision.status is Status.UNDECIDED and not decision.answered and decision.reason
    with pytest.raises(NoAnswerError, match='silence: UNDECIDED: ') as caught:
        decision.raise_for_status()
    assert caught.value.status is Status.UNDECIDED


async def test_decide_waits_for_evidence_and_reports_progress(swarm, robot_1):
    progress: list[Progress] = []
    waiting = asyncio.create_task(robot_1.decide('sign/1', on_progress=progress.append))
    await asyncio.sleep(0.3)
    assert not waiting.done()
    with NodeProbe('/') as probe:
        sources = []
        for robot in swarm.names:
            sources.append(asyncio.create_task(believe(probe, robot, 'sign/1', 'go')))
            # A new client may miss feedback, but gets it again when it renews its goal.
            while not (progress or waiting.done()):
                await asyncio.sleep(0.05)
            await asyncio.sleep(0.1)
        decision = await waiting
        for source in sources:
            source.cancel()
    assert (decision.status, decision.choice) == (Status.DECIDED, 'go')
    assert decision.voters == tuple(swarm.names) and decision.confidence > 0.95
    assert progress and all(step.leading == 'go' for step in progress if step.robots)
    assert [len(step.robots) for step in progress] == sorted(len(s.robots) for s in progress)


async def test_decide_returns_an_existing_decision_or_waits_for_a_later_revision(robot_1):
    await robot_1.propose('mode', 'search')
    assert (await robot_1.decide('mode')).choice == 'search'
    waiting = asyncio.create_task(robot_1.decide('mode', revision_min=2))
    await asyncio.sleep(0.2)
    assert not waiting.done()
    await robot_1.propose('mode', 'return')
    decision = await waiting
    assert (decision.choice, decision.revision) == ('return', 2)


async def test_decision_iterator_yields_each_decision_of_its_subject_once(robot_1):
    await robot_1.propose('zone/1', 'past')
    watch = robot_1.decisions('zone')
    late = robot_1.decisions('zone', past=False)
    assert (await anext(watch)).choice == 'past'
    # The volatile watch must be matched first, which shows only when it receives a decision.
    heard = asyncio.ensure_future(anext(late))
    count = 0
    while not heard.done():
        await robot_1.propose('zone/0', str(count))
        count += 1
        await asyncio.wait([heard], timeout=0.2)
    first = int(heard.result().choice)
    assert [(await anext(watch)).choice for _ in range(count)] == [*map(str, range(count))]
    rest = [(await anext(late)).choice for _ in range(first + 1, count)]
    assert rest == [*map(str, range(first + 1, count))]
    for subject, choice in (('zone', 'x'), ('zones', 'other'), ('zone/2', 'y')):
        await robot_1.propose(subject, choice)
    assert [(await anext(watch)).choice for _ in range(2)] == ['x', 'y']
    assert [(await anext(late)).choice for _ in range(2)] == ['x', 'y']


async def test_late_watch_starts_at_the_current_decision(robot_1):
    """Superseded decisions are delivered only with `past=True`."""
    for subject, choice in [('gait/1', 'old'), ('gait', 'a'), ('gait', 'b'), ('gait/1', 'c')]:
        await robot_1.propose(subject, choice)
    everything = robot_1.decisions('gait', past=True)
    assert [(await anext(everything)).choice for _ in range(4)] == ['old', 'a', 'b', 'c']
    late = robot_1.decisions('gait')
    assert sorted([(await anext(late)).choice for _ in range(2)]) == ['b', 'c']
    for choice in ('d', 'e', 'f'):
        await robot_1.propose('gait', choice)
    assert [(await anext(late)).choice for _ in range(3)] == ['d', 'e', 'f']


async def test_decision_iterator_skips_undecided_results_unless_requested(robot_1):
    everything = robot_1.decisions('hasty_sign', answered_only=False)
    answers = robot_1.decisions('hasty_sign')
    # Only one robot has evidence, and the quorum is all three.
    with NodeProbe('/') as probe:
        source = asyncio.create_task(believe(probe, 'robot_1', 'hasty_sign', 'stop'))
        assert (await anext(everything)).status is Status.UNDECIDED
        source.cancel()
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(anext(answers), 0.3)
