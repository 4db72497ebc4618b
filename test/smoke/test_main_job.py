"""The main job: robots classify images with an ONNX model, and decide although one of them dies."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from sensor_msgs.msg import Image
from swarm_testing.onnx_models import mean_colour_model
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.msg import Decision

SWARM = """
swarm: crossing
robots: 3
inference:
  # The frame_id of an image names the light, so each light is a subject of its own.
  - {subject: light, subject_from: frame_id, model: colour.onnx}
subjects:
  light:
    labels: [red, green, blue]
    quorum: majority
    # These limits leave room for a slow machine.
    deadline: 1 h
    evidence_age_max: 1 h
"""
PIXELS = {'red': [255, 0, 0], 'green': [0, 255, 0]}
FRAME_PERIOD_S = 0.1


def show_until_decided(
    probe: SwarmProbe, robots: Sequence[str], light: str, colour: str
) -> Decision:
    """Publish images of a light as the robots' cameras would, and return their common decision."""
    image = Image(width=2, height=2, step=6, encoding='rgb8', data=PIXELS[colour] * 4)
    image.header.frame_id = light
    cameras = [probe.publisher(Image, f'/{robot}/image') for robot in robots]
    subject = f'light/{light}'

    def is_decided() -> bool:
        image.header.stamp = probe.node.get_clock().now().to_msg()
        for camera in cameras:
            camera.publish(image)
        probe.turn(FRAME_PERIOD_S)
        return all(probe.published(robot, subject) for robot in robots)

    probe.wait_for(is_decided)
    decisions = [probe.published(robot, subject)[0] for robot in robots]
    assert len({(each.choice, each.index, each.term) for each in decisions}) == 1
    return decisions[0]


def test_robots_decide_from_images_before_and_after_the_leader_is_killed(
    processes: ProcessGroup, tmp_path: Path
) -> None:
    mean_colour_model(tmp_path / 'colour.onnx', [1, 3, 2, 2])
    swarm = RobotProcesses.from_text(processes, tmp_path, SWARM)
    swarm.start_all()
    with SwarmProbe(swarm.names) as probe:
        first = show_until_decided(probe, swarm.names, 'north', 'red')
        assert (first.choice, first.level) == ('red', Decision.LEVEL_COMMITTED)
        assert len(first.voters) >= 2
        assert first.confidence > 0.99

        # A status from before this decision could name an earlier leader.
        probe.forget(swarm.names)
        leader = probe.leader()
        swarm.kill([leader])
        survivors = [robot for robot in swarm.names if robot != leader]

        second = show_until_decided(probe, survivors, 'south', 'green')
        assert (second.choice, second.level) == ('green', Decision.LEVEL_COMMITTED)
        assert list(second.voters) == survivors
        assert second.term > first.term
        for robot in survivors:
            log = {(each.subject, each.choice) for each in probe.log(robot)}
            assert log == {('light/north', 'red'), ('light/south', 'green')}
