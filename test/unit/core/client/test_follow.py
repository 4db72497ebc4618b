"""Tests of following state across gaps: which updates are reported and which robot is asked."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

import pytest
from swarm_testing.polling import until

from swarm_consensus.core.client import failover, follow
from swarm_consensus.core.client.api.administration import Member, MemberChanges
from swarm_consensus.core.client.failover import RobotFailover
from swarm_consensus.core.client.follow import StateFollower
from swarm_consensus.core.client.loops import AsyncioLoop
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.features.fleet.missions.client.values import MissionReport, follows
from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus
from swarm_consensus.msg import PeerStatus, SwarmStatus


@dataclass(frozen=True)
class Thing:
    name: str
    revision: int
    ended: bool = False


def follower(told: list[Thing], past: bool = False) -> StateFollower[Thing]:
    return StateFollower(
        told.append,
        name=lambda thing: thing.name,
        ended=lambda thing: thing.ended,
        follows=lambda new, old: new.revision > old.revision,
        past=past,
    )


@pytest.mark.parametrize('past', [False, True])
def test_follower_reads_missed_updates_and_reports_each_once(
    past: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Failed reads are retried, and outdated updates are not reported."""
    for name in ('SETTLE_S', 'RETRY_S', 'CHECK_PERIOD_S'):
        monkeypatch.setattr(follow, name, 0.01)
    told: list[Thing] = []
    stands = {'a': Thing('a', 3), 'b': Thing('b', 2), 'old': Thing('old', 9, ended=True)}
    reads: list[str] = []

    async def read(after: str) -> tuple[Sequence[Thing], bool] | None:
        reads.append(after)
        if len(reads) == 1:
            return None
        if len(reads) == 2:
            raise RobotNotFoundError('away')
        above = [stands[name] for name in sorted(stands) if name > after]
        return above[:2], len(above) > 2

    async def main() -> None:
        follows = follower(told, past)
        running = asyncio.create_task(follows.run(AsyncioLoop(), read))

        async def told_at_least(count: int) -> None:
            await until(lambda: len(told) >= count)

        await told_at_least(2 + past)
        follows.on_state(Thing('a', 4))
        follows.on_state(Thing('a', 3))
        # The robot restarted and published these updates before the client was subscribed.
        stands['a'], stands['c'] = Thing('a', 5), Thing('c', 7, ended=True)
        for incarnation in (1, 1, 2):
            follows.on_status(SwarmStatus(incarnation=incarnation))
        await told_at_least(5 + past)
        running.cancel()

    asyncio.run(main())
    old = [Thing('old', 9, ended=True)] if past else []
    assert told == [
        Thing('a', 3), Thing('b', 2), *old, Thing('a', 4), Thing('a', 5), Thing('c', 7, True),
    ]  # fmt: skip


REPORT = MissionReport('m', 'code', MissionStatus.RUNNING, 1, 'r1', '', False, None, '', '', (), 5)


@pytest.mark.parametrize(
    ('changes', 'news'),
    [
        ({}, False),
        ({'history_length': 6}, True),
        ({'history_length': 4}, False),
        ({'run': 2, 'history_length': 1}, True),
        ({'worker': 'r2'}, True),
    ],
)
def test_mission_report_ordering_detects_newer_reports(changes: dict[str, Any], news: bool) -> None:
    assert follows(replace(REPORT, **changes), REPORT) is news


def test_reused_mission_name_is_distinguished_from_stale_report() -> None:
    """A new mission with a reused name is distinguished from a lagging robot's report."""
    ended = replace(REPORT, status=MissionStatus.COMPLETED, history_length=9)
    assert follows(replace(REPORT, history_length=1), ended)
    assert not follows(replace(REPORT, history_length=7), ended)


class Time:
    """Manually advanced clock for the failover module."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.now = 100.0
        monkeypatch.setattr(failover.time, 'monotonic', lambda: self.now)


def test_client_fails_over_when_robot_is_silent_or_partitioned(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    clock = Time(monkeypatch)
    robots = RobotFailover(['/a', '/b', '/c'])
    moves: list[int] = []
    forget = robots.add_failover_callback(lambda: moves.append(robots.current))

    def tell(seconds: float, **quorum: bool) -> None:
        for _ in range(round(seconds)):
            clock.now += 1.0
            for name, has in quorum.items():
                place = robots.namespaces.index(f'/{name}')
                robots.on_status(place, SwarmStatus(has_quorum=has))
            robots.fail_over_if_unhealthy()

    tell(5, a=True, b=True, c=True)
    assert moves == []
    tell(5, b=True, c=True)
    assert moves == [1], 'a is silent'
    tell(5, a=True, b=False, c=True)
    assert moves == [1, 2], 'b is cut off'
    tell(5, a=False, b=False, c=False)
    tell(5)
    assert moves == [1, 2], 'nobody is better'
    forget()
    tell(5, a=True)
    assert robots.current == 0 and moves == [1, 2]


def test_request_retries_rotate_over_available_robots() -> None:
    robots = RobotFailover(['/a', '/b', '/c'])
    there = {'a', 'c'}
    asked = [robots.choose_endpoint(('a', 'b', 'c'), there.__contains__, n) for n in range(3)]
    assert asked == ['a', 'c', 'a']
    robots.switch_to_first_ready(lambda place: place == 2)
    assert [robots.choose_endpoint(('a', 'b', 'c'), there.__contains__, n) for n in range(2)] == [
        'c',
        'a',
    ]
    assert robots.choose_endpoint(('a', 'b', 'c'), lambda _: False, 1) == 'a'


def test_member_changes_are_deduplicated_across_robots() -> None:
    def status(robot: str, incarnation: int, **peers: tuple[bool, int]) -> SwarmStatus:
        return SwarmStatus(
            robot=robot,
            incarnation=incarnation,
            peers=[
                PeerStatus(robot=name, alive=alive, incarnation=boot)
                for name, (alive, boot) in peers.items()
            ],
        )

    changes = MemberChanges()
    assert changes.update(status('a', 3, b=(True, 4), c=(True, 5))) == [
        Member('a', True, 3),
        Member('b', True, 4),
        Member('c', True, 5),
    ]
    # From here on, the statuses come from b, which has not seen the latest boot of c.
    assert changes.update(status('b', 4, a=(False, 3), c=(True, 1))) == [Member('a', False, 3)]
    assert changes.update(status('b', 4, a=(True, 6))) == [
        Member('a', True, 6),
        Member('c', False, 1),
    ]
    # A robot that has left permanently is reported once and then forgotten.
    assert changes.update(status('b', 4, a=(True, 6))) == []
