"""Tests of the text view: required content, any terminal width and untrusted names."""

from __future__ import annotations

import io
import math

import pytest
from rich.console import Console
from swarm_testing.pictured import look
from swarm_testing.virtual_swarm import LABELS, VirtualSwarm, policy

from swarm_consensus.views.picture import Picture
from swarm_consensus.views.text import budget, headline, network
from swarm_consensus.views.top.report import render
from swarm_consensus.views.values import MissionLine, ObjectLine, SwarmView, TaskLine, WorkView


def shown(snapshot: SwarmView, width: int = 150) -> str:
    stream = io.StringIO()
    Console(file=stream, width=width, color_system=None).print(render(snapshot))
    return stream.getvalue()


def row_of(text: str, robot: str) -> str:
    """Return a robot's line in the table of robots."""
    return next(line for line in text.splitlines() if line.split()[:1] == [robot])


@pytest.fixture
def swarm() -> VirtualSwarm:
    swarm = VirtualSwarm(3, bytes_per_second=20_000)
    swarm.elect()
    swarm.propose('r1', 'dock')
    swarm.run(3.0)
    return swarm


def test_empty_snapshot_shows_a_no_robots_message() -> None:
    assert shown(Picture().look(0)).strip() == 'no robot is heard on a swarm_status topic yet'


def test_text_view_shows_leader_decisions_and_work(swarm: VirtualSwarm) -> None:
    picture = Picture()
    picture.tell_belief(
        'r2', 'animal', LABELS, 0, [math.log(p) for p in (0.1, 0.8, 0.1)], swarm.world.now_ns
    )
    picture.tell_work(
        WorkView(
            'r1',
            (TaskLine('paint', 'STARTED', ('r3',), ''),),
            (MissionLine('order_7', 'fetch', 'RUNNING', 'r2', ('drive, attempt 1',), ''),),
        )
    )
    snapshot = look(swarm, picture)
    text = shown(snapshot)
    term = snapshot.term
    assert f'swarm zoo, term {term}, {swarm.leader} leads, quorum of 2, 3 of 3 robots heard' in text
    leader = row_of(text, swarm.leader)
    assert 'alive' in leader and 'voter' in leader and 'leader' in leader
    assert 'of 20.0 kB/s' in leader and 'election' in leader
    decided = next(line for line in text.splitlines() if 'dock' in line and 'by 3' in line)
    assert 'target' in decided and 'committed' in decided and 'DECIDED' in decided
    assert any('r2' in line and 'dog' in line and '0.80' in line for line in text.splitlines())
    assert any('paint' in line and 'STARTED' in line and 'r3' in line for line in text.splitlines())
    assert any('order_7' in line and 'drive, attempt 1' in line for line in text.splitlines())


@pytest.mark.slow
def test_perception_problems_appear_first_and_in_the_robot_row() -> None:
    """A problem shared by two robots takes one line, and a dissenting robot is marked."""
    swarm = VirtualSwarm(5, policies=[policy(5, revise=True)])
    swarm.elect()
    picture = Picture()
    for _ in range(20):
        for robot in swarm.robots:
            age_ms = {'r1': 30_000, 'r2': 40_000}.get(robot, 0)
            swarm.believe(robot, 0.9, 0.05, 0.05, age_ms=age_ms)
        swarm.run(0.2)
    for robot, favourite in (('r3', 0.9), ('r4', 0.9), ('r5', 0.05)):
        row = [math.log(p) for p in (favourite, 0.95 - favourite, 0.05)]
        picture.tell_belief(robot, 'animal', LABELS, 0, row, swarm.world.now_ns)
    text = shown(look(swarm, picture), 200)
    assert text.splitlines()[1].startswith("r1, r2: stamps of 'animal' are 30 s old: beliefs do")
    assert "stamps of 'animal' are 40 s old" in row_of(text, 'r2')
    assert 'yes' in row_of(text, 'r3') and 'disagrees: animal' in row_of(text, 'r5')
    assert text.count('DISAGREES') == 1


@pytest.mark.slow
def test_partition_is_summarized_in_one_line(swarm: VirtualSwarm) -> None:
    swarm.world.network.split([('r1',), ('r2', 'r3')])
    swarm.run(8.0)
    snapshot = look(swarm, Picture())
    assert network(snapshot) == ['2 parts: r2 r3 | r1']
    assert 'NO' in row_of(shown(snapshot), 'r1').split()
    assert 'yes' in row_of(shown(snapshot), 'r2').split()


def test_one_way_link_within_a_partition_is_reported(swarm: VirtualSwarm) -> None:
    swarm.world.network.cut_one_way('r1', 'r3')
    swarm.run(5.0)
    assert network(look(swarm, Picture())) == ['hear each other one way: r1 r3']


def test_headline_shows_loss_of_quorum(swarm: VirtualSwarm) -> None:
    swarm.world.crash('r1')
    swarm.world.crash('r2')
    swarm.run(20.0)
    snapshot = look(swarm, Picture())
    assert 'NO QUORUM' in headline(snapshot) and '1 of 3 robots heard' in headline(snapshot)
    assert network(snapshot) == ['out of reach: r1 r2']
    assert 's ago' in row_of(shown(snapshot), 'r1')


def test_untrusted_names_cannot_inject_terminal_escapes(swarm: VirtualSwarm) -> None:
    evil = 'x\x1b]0;owned\x07\x1b[2J\u202e[bold]'
    picture = Picture()
    picture.tell_belief('r1', evil, LABELS, 0, [0.0, 0.0, 0.0], swarm.world.now_ns)
    picture.tell_work(WorkView('r1', (TaskLine(evil, 'OPEN', (evil,), evil),), (), evil))
    swarm.propose('r1', evil, subject='target')
    swarm.run(1.0)
    text = shown(look(swarm, picture), width=400)
    assert '\x1b' not in text and '\x07' not in text and '\u202e' not in text
    # The name is still shown, and its brackets are not treated as markup.
    assert text.count('[bold]') >= 4


@pytest.mark.parametrize('width', [20, 60, 200])
def test_text_view_fits_any_terminal_width(swarm: VirtualSwarm, width: int) -> None:
    text = shown(look(swarm, Picture()), width)
    assert max(len(line) for line in text.splitlines()) <= width


def test_no_rate_is_shown_before_one_is_measured(swarm: VirtualSwarm) -> None:
    picture = Picture()
    status = swarm.status('r1').status
    picture.tell_status(status, 0)
    assert [budget(row) for row in picture.look(0).robots] == ['', '', '']


def test_the_map_of_objects_is_a_table() -> None:
    picture = Picture()
    place, size, velocity = (1.0, -2.0, 0.5), (0.0, 0.0, 0.0), (0.3, 0.4, 0.0)
    picture.tell_objects(
        tuple(
            ObjectLine(f'object_{n}', 'cup', 0.9, place, size, velocity, ('r1', 'r2'))
            for n in range(12)
        )
    )
    text = shown(picture.look(0))
    assert row_of(text, 'object_0').split() == [
        'object_0', 'cup', '0.90', '1.00,', '-2.00,', '0.50', '0.50', 'r1,', 'r2',
    ]  # fmt: skip
    assert 'and 2 more' in text
