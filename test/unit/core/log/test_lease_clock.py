"""Tests that the lease clock never counts time twice and loses little of it."""

from __future__ import annotations

from random import Random

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.log.lease_clock import LeaseClock
from swarm_consensus.features.keyvalue.protocol.operations import ELAPSED_MS_MAX

PERIOD = 100 * MILLISECOND


def test_lease_clock_loses_no_time_between_commands() -> None:
    """Each interval starts where the last one ended, regardless of the commit latency."""
    clock, now, counted = LeaseClock(PERIOD), 0, 0
    assert clock.poll(now, 1, True, 0) == 0
    index = 0
    for _ in range(100):
        now += 130 * MILLISECOND + 333
        elapsed = clock.poll(now, 1, True, index)
        assert elapsed >= 100
        clock.on_proposed('t', now, elapsed)
        assert clock.poll(now, 1, True, index) == 0
        assert clock.due_ns is None
        now += 20 * MILLISECOND
        index += 1
        clock.on_applied('t', index, 1)
        counted += elapsed
    assert now - 21 * MILLISECOND - MILLISECOND <= counted * MILLISECOND <= now


def test_lease_clock_runs_only_on_leader_with_leases() -> None:
    """The clock restarts with each term, so that time without a leader is not counted."""
    clock = LeaseClock(PERIOD)
    assert clock.poll(0, 0, True, 0) == 0
    assert clock.due_ns is None
    assert clock.poll(SECOND, 3, True, 0) == 0
    assert clock.due_ns == SECOND + PERIOD
    assert clock.poll(2 * SECOND, 3, False, 0) == 0
    assert clock.poll(3 * SECOND, 3, True, 0) == 0
    assert clock.poll(3 * SECOND + PERIOD, 4, True, 0) == 0
    assert clock.poll(3 * SECOND + 2 * PERIOD, 4, True, 0) == 100


def test_new_leader_does_not_count_lease_time_twice() -> None:
    """The leader measures from the moment it applied the previous leader's time command."""
    clock = LeaseClock(PERIOD)
    clock.poll(0, 2, True, 0)
    clock.poll(PERIOD, 2, True, 0)
    clock.on_proposed('mine', PERIOD, 100)
    assert clock.poll(3 * PERIOD, 2, True, 7) == 0
    clock.on_applied('mine', 9, 2)
    assert clock.poll(4 * PERIOD, 2, True, 7) == 100


def test_lost_time_command_is_compensated_up_to_limit() -> None:
    """
    A lost time command is made up for, up to `ELAPSED_MS_MAX`; beyond that leases last longer.
    """
    clock = LeaseClock(PERIOD)
    clock.poll(0, 2, True, 0)
    assert clock.poll(PERIOD, 2, True, 0) == 100
    clock.on_proposed('one', PERIOD, 100)
    clock.on_proposal_ended('other')
    assert clock.poll(2 * PERIOD, 2, True, 0) == 0
    clock.on_proposal_ended('one')
    assert clock.poll(2 * PERIOD, 2, True, 0) == 200
    now = 3600 * SECOND
    assert clock.poll(now, 2, True, 0) == ELAPSED_MS_MAX
    clock.on_proposed('two', now, ELAPSED_MS_MAX)
    clock.on_applied('two', 1, 2)
    assert clock.poll(now + PERIOD - 1, 2, True, 1) == 0
    assert clock.poll(now + PERIOD, 2, True, 1) == 100


def test_lease_time_never_exceeds_real_time_across_leaders() -> None:
    """Counted time never exceeds real time under random leaders, delays and losses."""
    for seed in range(50):
        draw = Random(seed)
        clocks = [LeaseClock(PERIOD), LeaseClock(PERIOD)]
        now = counted = index = time_index = 0
        term, leader, begun = 1, 0, 0
        log: list[tuple[str, int, int, int]] = []
        for step in range(400):
            now += draw.randint(0, 60 * MILLISECOND)
            if draw.random() < 0.03:
                term, leader = term + 1, draw.randrange(2)
            for n, clock in enumerate(clocks):
                elapsed = clock.poll(now, term if n == leader else 0, True, time_index)
                if elapsed:
                    name = f'{n} {step}'
                    clock.on_proposed(name, now, elapsed)
                    if draw.random() < 0.8:
                        log.append((name, time_index, elapsed, term))
                    else:
                        clock.on_proposal_ended(name)
            while log and draw.random() < 0.4:
                name, previous, elapsed, entry_term = log.pop(0)
                index += 1
                if previous == time_index:
                    time_index = index
                    counted += elapsed
                    for clock in clocks:
                        clock.on_applied(name, index, entry_term)
                clocks[int(name[0])].on_proposal_ended(name)
            assert counted * MILLISECOND <= now - begun, f'seed {seed}, step {step}'
        assert counted * MILLISECOND > now // 3, f'seed {seed}'
