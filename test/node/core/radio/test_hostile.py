"""Noise, broken peers and duplicate names are counted, and the swarm keeps deciding."""

from __future__ import annotations

import json
import os
from pathlib import Path
import sys

import pytest
from swarm_testing.frame_sprayer import ENOUGH
from swarm_testing.robot_processes import LABELS, RobotProcesses
from swarm_testing.seeds import rest_in_soak
from swarm_testing.swarm_probe import DECIDED, SwarmProbe

DROPS = (
    'not_for_us', 'foreign', 'stranger', 'oversize', 'malformed', 'replayed', 'impostor',
)  # fmt: skip
BELIEF_REASONS = (
    'unreadable', 'no_policy', 'wrong_labels', 'bad_values', 'subject_too_long', 'stale',
)  # fmt: skip


def check_sums(probe: SwarmProbe) -> None:
    """Assert that every received frame was either accepted or dropped for one reason."""
    for status in probe.statuses.values():
        frames = status.frames
        dropped = sum(getattr(frames, name) for name in (*DROPS, 'forged'))
        assert frames.received == frames.accepted + dropped, (status.robot, frames)


def evidence_dropped(probe: SwarmProbe, robot: str) -> dict[str, int]:
    """Return a robot's dropped evidence counts by reason, from its diagnostics."""
    values = {pair.key: pair.value for pair in probe.diagnostics[robot].values}
    return {reason: int(values.get(f'evidence dropped: {reason}', 0)) for reason in BELIEF_REASONS}


@pytest.mark.parametrize('reliability', rest_in_soak(['reliable', 'best_effort']))
def test_garbage_on_topics_is_counted_and_the_swarm_keeps_deciding(
    processes, repository, reliability
):
    robots = RobotProcesses(processes, 3, {'frames_reliability': reliability, 'frames_depth': 5000})
    robots.start_all()
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        path = os.pathsep.join([str(repository / 'test/support'), os.environ.get('PYTHONPATH', '')])
        sprayer = processes.start(
            [sys.executable, '-m', 'swarm_testing.frame_sprayer', *robots.names, '--seconds', '6'],
            'sprayer',
            {**processes.environment, 'PYTHONPATH': path.rstrip(os.pathsep)},
        )
        sprayer.wait_for_output('spraying')
        decided = 0
        while 'sprayed' not in sprayer.output:
            decided += 1
            subject, choice = f'animal/{decided}', LABELS[decided % 3]
            for robot in robots.names:
                probe.believe(robot, choice, subject)
            assert {d.choice for d in probe.wait_for_decision(subject).values()} == {choice}
            robot = robots.names[decided % 3]
            answer = probe.proposed(probe.propose(robot, f'goal/{decided}', 'go'))
            assert answer.status == DECIDED, answer.reason
            check_sums(probe)
            if decided == 5:
                os.kill(sprayer.pid, ENOUGH)
        line = sprayer.wait_for_output('sprayed {')
        expected = json.loads(line.removeprefix('sprayed '))

        def counted() -> bool:
            check_sums(probe)
            for robot, counters in expected.items():
                frames = probe.statuses[robot].frames
                # The robots themselves also send frames addressed to other robots.
                if frames.not_for_us < counters['not_for_us']:
                    return False
                for name in DROPS[1:]:
                    assert getattr(frames, name) <= counters[name], (robot, name, frames)
                    if getattr(frames, name) < counters[name]:
                        return False
            return True

        if reliability == 'reliable':
            # With reliable QoS, the counts match exactly.
            probe.wait_for(counted)
        else:
            # Frames may be lost, so check only that every kind was seen.
            assert sprayer.wait() == 0
            # The newest status may predate the last frames.
            probe.wait_for(
                lambda: all(
                    getattr(s.frames, name) for s in probe.statuses.values() for name in DROPS
                )
            )
        assert all(
            sum(counts.get(reason, 0) for counts in expected.values()) for reason in BELIEF_REASONS
        ), 'a kind of belief was never sprayed'
        for robot, counters in expected.items():
            wanted = {reason: counters.get(reason, 0) for reason in BELIEF_REASONS}
            probe.wait_for(lambda: evidence_dropped(probe, robot) == wanted)  # noqa: B023 -- at once
        assert robots.running == robots.names, 'a robot died'
        probe.wait_for_equal_logs()
        # No sprayed data got into the log; it holds only this test's decisions.
        subjects = {d.subject.split('/')[0] for d in probe.log(robots.names[0])}
        assert subjects == {'animal', 'goal'}
        assert not [d for d in probe.log(robots.names[0]) if 'sprayed' in d.subject]
    assert not any('Traceback' in robots[name].output for name in robots.names)


# -- duplicate robot names -------------------------------------------------------------------------


def test_new_robot_with_a_duplicate_name_is_refused(processes, tmp_path):
    robots = RobotProcesses(processes, 2)
    robots.start_all()
    with SwarmProbe(robots.names) as probe:
        probe.wait_until_ready()
        first = robots['robot_2']
        incarnation = probe.statuses['robot_2'].incarnation
        # A separate state directory simulates another computer.
        second = robots.start('robot_2', environment={'XDG_STATE_HOME': str(tmp_path / 'second')})
        assert second.wait() == 2
        assert "another robot named 'robot_2' is in swarm 'test_swarm'" in second.output
        assert 'give each robot its own name in swarm.yaml' in second.output
        assert 'Traceback' not in second.output
        assert first.alive
        # The newcomer may have published a status before it detected the conflict.
        probe.forget(robots.names)
        probe.wait_until_ready()
        assert probe.statuses['robot_2'].incarnation == incarnation
        answer = probe.proposed(probe.propose('robot_2', 'goal', 'go'))
        assert answer.status == DECIDED, answer.reason


@pytest.mark.soak
def test_one_of_two_robots_started_with_the_same_name_keeps_running(processes, tmp_path):
    robots = RobotProcesses(processes, 3)
    twins = [
        robots.start('robot_2', environment={'XDG_STATE_HOME': str(Path(tmp_path) / state)})
        for state in ('one', 'two')
    ]
    # Avoid `start_all`, which would start a third twin if one has already been refused.
    robots.start('robot_1')
    robots.start('robot_3')
    with SwarmProbe(robots.names) as probe:
        probe.wait_for(lambda: sum(twin.alive for twin in twins) == 1)
        (refused,) = [twin for twin in twins if not twin.alive]
        assert refused.wait() == 2
        assert "another robot named 'robot_2' is in swarm 'test_swarm'" in refused.output
        probe.wait_until_ready()
        for robot in robots.names:
            answer = probe.proposed(probe.propose(robot, f'goal/{robot}', 'go'))
            assert answer.status == DECIDED, answer.reason
        assert sum(twin.alive for twin in twins) == 1
