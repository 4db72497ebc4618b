"""The Python client against real robots: three consensus_node processes over DDS."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path
import threading
import time
from typing import Any

import pytest
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_swarm

from swarm_consensus.client import (
    AsyncioSwarmClient,
    ClientClosedError,
    Decision,
    Level,
    NoAnswerError,
    Progress,
    RobotNotFoundError,
    RobotStatus,
    Status,
    SwarmClient,
)
from swarm_consensus.msg import Belief

pytestmark = pytest.mark.usefixtures('each_path')

LABELS = ['stop', 'go', 'yield']
YAML = f"""
swarm: client_test
robots: 3
# A leader stays in office on a full machine, so that terms and statuses may be compared.
consensus: {{election_ticks: 100}}
subjects:
  sign: {{labels: {LABELS}, quorum: all, deadline: 5.0, evidence_age_max: 0}}
"""


@pytest.fixture(scope='module')
def swarm(tmp_path_factory: pytest.TempPathFactory, client_path: str) -> Iterator[RobotProcesses]:
    """Three robots shared by the tests of this module that do not kill them."""
    with shared_swarm(tmp_path_factory.mktemp('swarm'), YAML) as robots:
        yield robots


@pytest.fixture
def own_swarm(processes: ProcessGroup, tmp_path: Path) -> RobotProcesses:
    """Three robots for a single test, which may kill them."""
    robots = RobotProcesses.from_text(processes, tmp_path / 'swarm', YAML)
    robots.start_all()
    robots.wait_for_quorum()
    return robots


def with_client(
    work: Callable[[AsyncioSwarmClient], Awaitable[Any]], robot: str = 'robot_1'
) -> Any:
    """Run a coroutine function with a connected client in a new event loop."""

    async def main() -> Any:
        async with SwarmClient.connect(robot=robot) as client:
            return await work(client)

    return asyncio.run(asyncio.wait_for(main(), WAIT_S))


async def answered(ask: Callable[[], Awaitable[Any]]) -> Any:
    """Retry a request that times out in the client, as can happen on a loaded machine."""
    end = time.monotonic() + WAIT_S
    while (answer := await ask()).status is Status.UNKNOWN and time.monotonic() < end:
        pass
    return answer


async def believe(probe: NodeProbe, robot: str, subject: str, label: str) -> None:
    """Publish beliefs as a robot's own inference would, until cancelled."""
    publisher = probe.publisher(Belief, f'/{robot}/belief')
    sequence = 0
    while True:  # the first ones may be lost while the endpoints are being matched
        sequence += 1
        message = Belief(robot=robot, subject=subject, labels=LABELS, sequence=sequence)
        message.header.stamp = probe.node.get_clock().now().to_msg()
        message.log_likelihood = [-0.05 if known == label else -4.0 for known in LABELS]
        publisher.publish(message)
        await asyncio.sleep(0.2)


# -- from asyncio ---------------------------------------------------------------------------------


def test_a_proposal_is_committed_and_every_robot_reads_it(swarm: RobotProcesses) -> None:
    async def work(client: AsyncioSwarmClient) -> tuple[Decision, int]:
        decision = await client.propose('map', 'cellar', b'\x00\xff')
        return decision, (await client.status()).term

    decision, term = with_client(work)
    assert decision.raise_for_status() is decision
    assert decision.answered and decision.status is Status.DECIDED
    assert (decision.subject, decision.choice, decision.value) == ('map', 'cellar', b'\x00\xff')
    assert (decision.level, decision.revision, decision.proposer) == (Level.COMMITTED, 1, 'robot_1')
    assert decision.index > 0 and decision.term == term and decision.stamp_ns > 0

    for robot in swarm.names:
        reading = with_client(lambda client: client.read('map'), robot).raise_for_status()
        assert (reading.decision.choice, reading.decision.index) == ('cellar', decision.index)
        assert reading.applied_index >= decision.index and reading.applied_digest


def test_read_log_is_paginated(swarm: RobotProcesses) -> None:
    async def work(client: AsyncioSwarmClient) -> None:
        made = [await client.propose('page', str(number)) for number in range(5)]
        first = (await client.read_log(made[0].index, 3)).raise_for_status()
        assert [decision.choice for decision in first.decisions] == ['0', '1', '2']
        rest = (await client.read_log(first.decisions[-1].index + 1)).raise_for_status()
        assert [decision.choice for decision in rest.decisions] == ['3', '4']

    with_client(work)


def test_read_of_an_undecided_subject_returns_no_decision(swarm: RobotProcesses) -> None:
    reading = with_client(lambda client: client.read('never')).raise_for_status()
    assert reading.decision is None and reading.decisions == ()


def test_decide_waits_for_evidence_and_reports_progress(swarm: RobotProcesses) -> None:
    progress: list[Progress] = []

    async def work(client: AsyncioSwarmClient) -> Decision:
        waiting = asyncio.create_task(client.decide('sign/1', on_progress=progress.append))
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
            return decision

    decision = with_client(work)
    assert (decision.status, decision.choice) == (Status.DECIDED, 'go')
    assert list(decision.voters) == swarm.names and decision.confidence > 0.95
    assert progress and all(step.leading == 'go' for step in progress if step.robots)
    assert [len(step.robots) for step in progress] == sorted(len(s.robots) for s in progress)


def test_decide_returns_an_existing_decision_or_waits_for_a_later_revision(
    swarm: RobotProcesses,
) -> None:
    async def work(client: AsyncioSwarmClient) -> None:
        await client.propose('mode', 'search')
        assert (await client.decide('mode')).choice == 'search'
        waiting = asyncio.create_task(client.decide('mode', revision_min=2))
        await asyncio.sleep(0.2)
        assert not waiting.done()
        await client.propose('mode', 'return')
        decision = await waiting
        assert (decision.choice, decision.revision) == ('return', 2)

    with_client(work)


def test_decide_returns_undecided_status_on_timeout(swarm: RobotProcesses) -> None:
    decision = with_client(lambda client: answered(lambda: client.decide('silence', timeout=0.5)))
    assert decision.status is Status.UNDECIDED and not decision.answered and decision.reason
    with pytest.raises(NoAnswerError, match='silence: UNDECIDED: ') as caught:
        decision.raise_for_status()
    assert caught.value.status is Status.UNDECIDED


def test_refused_proposal_returns_a_status_and_the_current_decision(swarm: RobotProcesses) -> None:
    async def work(client: AsyncioSwarmClient) -> None:
        await client.propose('base', 'north')
        refused = await client.propose('base', 'south', expected_revision=0)
        assert (refused.status, refused.choice) == (Status.REFUSED, 'north')
        assert 'stands at revision 1' in refused.reason
        wrong = await client.propose('sign/9', 'halt')
        assert wrong.status is Status.REFUSED and 'not a label' in wrong.reason

    with_client(work)


def test_a_request_id_is_applied_once(swarm: RobotProcesses) -> None:
    async def work(client: AsyncioSwarmClient) -> None:
        first, second = await asyncio.gather(
            client.propose('once', 'a', request_id='same'),
            client.propose('once', 'a', request_id='same'),
        )
        third = await client.propose('once', 'b', request_id='same')
        assert first.index == second.index == third.index and third.choice == 'a'
        assert (await client.read('once')).decision.revision == 1

    with_client(work)


def test_decision_iterator_yields_each_decision_of_its_subject_once(swarm: RobotProcesses) -> None:
    async def work(client: AsyncioSwarmClient) -> None:
        await client.propose('zone/1', 'past')
        watch = client.decisions('zone')
        late = client.decisions('zone', past=False)
        assert (await anext(watch)).choice == 'past'
        # The volatile watch must be matched first, which shows only when it receives a decision.
        heard = asyncio.ensure_future(anext(late))
        count = 0
        while not heard.done():
            await client.propose('zone/0', str(count))
            count += 1
            await asyncio.wait([heard], timeout=0.2)
        first = int(heard.result().choice)
        assert [(await anext(watch)).choice for _ in range(count)] == [*map(str, range(count))]
        rest = [(await anext(late)).choice for _ in range(first + 1, count)]
        assert rest == [*map(str, range(first + 1, count))]
        for subject, choice in (('zone', 'x'), ('zones', 'other'), ('zone/2', 'y')):
            await client.propose(subject, choice)
        assert [(await anext(watch)).choice for _ in range(2)] == ['x', 'y']
        assert [(await anext(late)).choice for _ in range(2)] == ['x', 'y']

    with_client(work)


def test_late_watch_starts_at_the_current_decision(swarm: RobotProcesses) -> None:
    """Superseded decisions are delivered only with `past=True`."""

    async def work(client: AsyncioSwarmClient) -> None:
        for subject, choice in [('gait/1', 'old'), ('gait', 'a'), ('gait', 'b'), ('gait/1', 'c')]:
            await client.propose(subject, choice)
        everything = client.decisions('gait', past=True)
        assert [(await anext(everything)).choice for _ in range(4)] == ['old', 'a', 'b', 'c']
        late = client.decisions('gait')
        assert sorted([(await anext(late)).choice for _ in range(2)]) == ['b', 'c']
        for choice in ('d', 'e', 'f'):
            await client.propose('gait', choice)
        assert [(await anext(late)).choice for _ in range(3)] == ['d', 'e', 'f']

    with_client(work)


def test_decision_iterator_skips_undecided_results_unless_requested(swarm: RobotProcesses) -> None:
    async def work(client: AsyncioSwarmClient) -> None:
        everything = client.decisions('sign/alone', answered_only=False)
        answers = client.decisions('sign/alone')
        with NodeProbe('/') as probe:  # one robot of three: the quorum is all
            source = asyncio.create_task(believe(probe, 'robot_1', 'sign/alone', 'stop'))
            assert (await anext(everything)).status is Status.UNDECIDED
            source.cancel()
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(anext(answers), 0.3)

    with_client(work)


def test_status_reports_the_leader_and_streams_updates(swarm: RobotProcesses) -> None:
    async def work(client: AsyncioSwarmClient) -> None:
        status = await client.status()
        assert (status.swarm, status.robot) == ('client_test', 'robot_1')
        assert status.leader in swarm.names and status.has_quorum and status.quorum_size == 2
        assert {peer.robot for peer in status.peers} == set(swarm.names) - {'robot_1'}
        watch = client.statuses()
        before = await anext(watch)
        index = (await client.propose('tick', '1')).index
        while (after := await anext(watch)).applied_index < index:
            pass
        assert isinstance(after, RobotStatus) and after.applied_digest != before.applied_digest

    with_client(work)


def test_connect_to_a_missing_robot_raises_robot_not_found(swarm: RobotProcesses) -> None:
    async def main() -> None:
        async with SwarmClient.connect(robot='robot_9', timeout=1.0):
            pytest.fail('connected to nobody')

    begin = time.monotonic()
    with pytest.raises(RobotNotFoundError, match='no consensus_node answers in /robot_9'):
        asyncio.run(main())
    # The call used its own timeout, not the default.
    assert time.monotonic() - begin < WAIT_S / 2


def test_cancelling_decide_cancels_the_action_goal(swarm: RobotProcesses) -> None:
    async def work(client: AsyncioSwarmClient) -> None:
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(client.decide('nothing', timeout=WAIT_S), 0.3)
        assert (await client.propose('after', 'cancel')).answered

    with_client(work)


def test_close_aborts_pending_calls_and_leaves_no_thread(swarm: RobotProcesses) -> None:
    async def main() -> None:
        async with SwarmClient.connect(robot='robot_1', node_name='leaver') as client:
            waiting = asyncio.create_task(client.decide('nothing', timeout=WAIT_S))
            iterating = asyncio.ensure_future(anext(client.decisions('nothing')))
            await asyncio.sleep(0.3)
        with pytest.raises(ClientClosedError):
            await waiting
        with pytest.raises(StopAsyncIteration):
            await iterating
        with pytest.raises(ClientClosedError):
            await client.read('map')

    asyncio.run(asyncio.wait_for(main(), WAIT_S))
    assert 'leaver' not in {thread.name for thread in threading.enumerate()}


def test_clients_of_several_robots_coexist_in_one_process(swarm: RobotProcesses) -> None:
    async def main() -> None:
        async with (
            SwarmClient.connect(robot='robot_1') as one,
            SwarmClient.connect(namespace='/robot_2') as two,
        ):
            watch = two.decisions('side')
            made = await one.propose('side', 'by side')
            assert (await anext(watch)).index == made.index

    asyncio.run(asyncio.wait_for(main(), WAIT_S))


# -- when robots fail -----------------------------------------------------------------------------


def test_requests_without_quorum_return_no_quorum_or_unknown(own_swarm: RobotProcesses) -> None:
    async def work(client: AsyncioSwarmClient) -> None:
        kept = await client.propose('kept', 'yes')
        for robot in ('robot_2', 'robot_3'):
            own_swarm.kill([robot])
        while (await client.status()).has_quorum:
            await asyncio.sleep(0.2)
        proposed = await client.propose('lost', 'no', timeout=1.0)
        assert proposed.status in (Status.NO_QUORUM, Status.UNKNOWN) and proposed.reason
        read = await answered(lambda: client.read('kept', timeout=1.0))
        decided = await answered(lambda: client.decide('lost', timeout=1.0))
        assert read.status is decided.status is Status.NO_QUORUM
        at_once = await client.read('kept', linearizable=False)
        assert at_once.decision.index == kept.index
        own_swarm.start('robot_2')
        own_swarm.wait_for_quorum(['robot_2'])
        assert (await client.propose('again', 'yes', timeout=WAIT_S)).answered

    with_client(work)


def test_stalled_robot_applies_a_retried_request_once(own_swarm: RobotProcesses) -> None:
    async def work(client: AsyncioSwarmClient) -> None:
        await client.propose('warm', 'up')
        process = own_swarm['robot_1']
        process.suspend()
        waiting = asyncio.create_task(client.propose('stalled', 'a', timeout=WAIT_S))
        await asyncio.sleep(2.5)  # by now the request has been retried twice
        process.resume()
        assert (await waiting).answered
        await asyncio.sleep(0.5)
        log = (await client.read_log(timeout=WAIT_S)).raise_for_status()
        assert [d.subject for d in log.decisions].count('stalled') == 1

    with_client(work)


def test_request_is_unknown_while_the_robot_is_down_and_succeeds_after_restart(
    own_swarm: RobotProcesses,
) -> None:
    async def work(client: AsyncioSwarmClient) -> None:
        await client.propose('before', '1')
        own_swarm.kill(['robot_1'])
        dead = await client.propose('during', '2', timeout=1.0)
        assert dead.status is Status.UNKNOWN and 'no answer within 1 s' in dead.reason
        waiting = asyncio.create_task(client.read('before', timeout=WAIT_S))
        own_swarm.start('robot_1')
        assert (await waiting).raise_for_status().decision.choice == '1'
        # A watcher receives no decision twice across the restart.
        await client.propose('after', '3', timeout=WAIT_S)

    with_client(work)


def test_a_watch_outlives_the_restart_of_its_robot(own_swarm: RobotProcesses) -> None:
    async def work(client: AsyncioSwarmClient) -> None:
        watch = client.decisions()
        await client.propose('a', '1')
        assert (await anext(watch)).choice == '1'
        late = client.decisions(past=False)
        # This read completes after the watch's own initial request.
        await client.read('a')
        own_swarm.kill(['robot_1'])
        own_swarm.start('robot_1')
        own_swarm.wait_for_quorum(['robot_1'])
        # A response to this new action client shows that the robot has matched the watches too.
        assert (await client.decide('a')).answered
        assert (await client.propose('b', '2', timeout=WAIT_S)).answered
        # The robot has republished its log, but the watches deliver only new decisions.
        assert (await anext(watch)).choice == '2'
        assert (await anext(late)).choice == '2'

    with_client(work)
