"""Traffic, link figures and partitions in the views."""

from __future__ import annotations

from dataclasses import replace
import io

import pytest
from rich.console import Console
from swarm_testing.pictured import look
from swarm_testing.virtual_swarm import VirtualSwarm, names

from swarm_consensus.cli.members import describe
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import Peer, PeerLink, RadioStatus
from swarm_consensus.core.radio.pacing.budget import wire_bytes
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.text import budget, network
from swarm_consensus.views.top.report import LINKS_SHOWN, render

RING = 'abcdef'


@pytest.fixture(scope='module')
def status():
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.run(2.0)
    return swarm.status('r1').status


def ring(status, deaf=(), heard=RING, dead=''):
    """Return the snapshot of a ring of robots; 'ab' in `deaf` means that a cannot hear b."""
    picture = Picture()
    for robot in heard:
        near = [RING[(RING.index(robot) + step) % len(RING)] for step in (-1, 1)]
        fresh = [peer for peer in near if robot + peer not in deaf]
        peers = tuple(
            Peer(peer, peer not in dead, 0 if peer in fresh else 60 * SECOND, 1, 0)
            for peer in RING.replace(robot, '')
        )
        radio = RadioStatus(links=tuple(PeerLink(p, 0.0, 0.0, 1, 0) for p in near))
        picture.tell_status(replace(status, robot=robot, peers=peers, radio=radio), 0)
    return picture.look(0)


@pytest.mark.parametrize(
    ('faults', 'lines'),
    [
        ({}, []),
        ({'heard': 'a'}, []),
        ({'heard': 'a', 'dead': 'd'}, ['out of reach: d']),
        ({'deaf': ['ab']}, ['hear each other one way: a b']),
        ({'deaf': ['ab', 'ba']}, ['do not hear each other: a b']),
        # Both faults are visible before membership detects them.
        ({'deaf': ['af', 'fa', 'cd', 'dc']}, ['2 parts: a b c | d e f']),
        ({'heard': 'abcde', 'deaf': ['af', 'ef']}, ['out of reach: f']),
    ],
)
def test_silence_is_a_fault_only_where_frames_are_expected(status, faults, lines):
    assert network(ring(status, **faults)) == lines


def test_silent_link_ranks_worst_regardless_of_its_metrics(status):
    worst = ring(status, deaf=['de']).link_rows[0]
    assert (worst.robot, worst.peer, worst.problem) == ('d', 'e', 'not heard')


def sending(status, radios):
    """Return the row of a robot that sends 10 frames of 300 bytes a second, headers included."""
    picture = Picture()
    payload = 300 - wire_bytes(len(status.robot), 0, 0, 0)
    for second, radio in enumerate(radios):
        count = replace(status.traffic[0], frames=10 * second, bytes=10 * payload * second)
        sent = replace(status, traffic=(count,), radio=radio, bytes_per_second=20_000)
        picture.tell_status(sent, second * SECOND)
    return picture.look(SECOND).robots[0]


def test_each_budget_is_shown_next_to_the_rate_it_limits(status):
    row = sending(status, [RadioStatus(0, count, 50_000) for count in (1_000, 8_000)])
    assert budget(row).startswith('7.0 kB/s of 50.0 kB/s, one copy ~3.0 kB/s of 20.0 kB/s (')


def test_rates_follow_the_stamps_even_after_the_clock_was_set_back(status):
    picture, rates = Picture(), []
    for now, (stamp, sent) in enumerate([(50, 0), (52, 2_000), (10, 3_000), (11, 8_000)]):
        counted = replace(status, radio=RadioStatus(0, sent))
        picture.tell_status(counted, now * SECOND, stamp * SECOND)
        sends = picture.look(now * SECOND).robots[0].sends
        rates.append(sends and sends.bytes_per_second)
    assert rates == [None, 1_000, 1_000, 5_000]


@pytest.mark.parametrize('radio', [None, RadioStatus(0, 8_000)])
def test_fewer_than_two_radio_statuses_give_no_rate(status, radio):
    assert sending(status, [None, radio]).sends is None


def test_radio_status_is_dropped_after_a_reboot(status):
    picture = Picture()
    radio = RadioStatus(problem='stuck')
    picture.tell_status(replace(status, radio=radio), 0)
    picture.tell_status(replace(status, radio=None), 1)
    assert picture.look(1).alarms == ('r1: stuck',)
    picture.tell_status(replace(status, radio=None, incarnation=status.incarnation + 1), 2)
    assert not picture.tell_radio('r1', status.incarnation, radio, 2)
    assert picture.look(2).alarms == ()


def test_large_swarm_view_shows_the_worst_links_and_the_stuck_robot(status):
    links = [PeerLink(f'r{n}', 0.0, 0.0, 2_000_000, 0) for n in range(2, 98)]
    links += [
        PeerLink('r98', 0.0, 0.0, 2_000_000, 7),
        PeerLink('r99', 0.1, 0.3, 45_000_000, 0),
        PeerLink('r100', None, None, None, None, 'stuck'),
    ]
    peers = tuple(Peer(link.robot, True, 0, 1, 0) for link in links)
    status = replace(status, peers=peers, radio=RadioStatus(links=tuple(links)))
    picture, stream = Picture(), io.StringIO()
    picture.tell_status(status, 0)
    Console(file=stream, width=140, color_system=None).print(render(picture.look(0)))
    lines = [' '.join(line.split()) for line in stream.getvalue().splitlines()]
    shown = [line for line in lines if line.startswith('r1->')]
    assert len(shown) == LINKS_SHOWN
    assert shown[:3] == [
        'r1->r100 - - - - stuck',
        'r1->r99 30 % 10 % 45.0 ms 0',
        'r1->r98 0 % 0 % 2.0 ms 7',
    ]
    assert lines[1].startswith('r100: stuck (reported by r1) [no-progress] fix: ')
    assert [line.split()[0] for line in lines if 'no progress' in line] == ['r100']
    members = describe(status, problems={'r100': 'stuck'})
    assert [line.split()[0] for line in members if 'WARNING: stuck' in line] == ['r100']


@pytest.mark.slow
def test_a_running_swarm_with_direct_frames_looks_healthy_until_it_is_split():
    swarm = VirtualSwarm(12)
    swarm.elect()
    swarm.run(8.0)
    robots = sorted(names(12))
    for _ in range(10):
        for robot in robots:
            swarm.believe(robot, 0.1, 0.8, 0.1)
        swarm.run(0.7)
        seen = look(swarm)
        assert (network(seen), seen.alarms) == ([], ())
        assert {row.problem for row in seen.link_rows} == {''}
    assert len(seen.links) < 12 * 11 / 2
    assert {(row.state, row.sees) for row in seen.robots} == {('alive', 'yes')}
    # Interleaved, so that each robot loses its nearest neighbours.
    small = tuple(robots[::3])
    large = tuple(robot for robot in robots if robot not in small)
    swarm.world.network.split([large, small])
    swarm.run(10.0)
    assert look(swarm).parts == (large, small)
