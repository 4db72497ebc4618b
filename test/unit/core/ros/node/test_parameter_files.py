"""Hand-edited parameter files are read as intended, or rejected with file, line and fix."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
import sys

import pytest
import rclpy

from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.ros.executor import init_ros_for_node
from swarm_consensus.core.ros.managed import StartError
from swarm_consensus.core.ros.parameters import NodeParameters

PARAMETERS = (
    Parameter('swarm', '', 'Whose.', required=True),
    Parameter('depth', 5, 'How many.'),
    Parameter('weight', 1.0, 'How much.'),
    Parameter('labels', [], 'Which.'),
)
GOOD = """\
/**:
  ros__parameters:
    swarm: yard  # ours
    depth: 500
    weight: 0.5
    labels: [stop, "give way"]
"""
NOTHING = 'swarm is not set (robot.yaml has nothing for this node). Whose.'
MEANT = {'swarm': 'yard', 'depth': 500, 'weight': 0.5, 'labels': ['stop', 'give way']}


@pytest.fixture
def read(
    ros_environment: dict[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[object]:
    """Yield a function that returns the parameters or error a node gets from a file."""

    def read_file(data: bytes, *more: str) -> object:
        file = tmp_path / 'robot.yaml'
        file.write_bytes(data)
        arguments = ['node', '--ros-args', *more, '--params-file', str(file)]
        monkeypatch.setattr(sys, 'argv', arguments)
        try:
            init_ros_for_node()
            node = rclpy.create_node('camera', namespace='/scout')
            try:
                return NodeParameters(node).declare(PARAMETERS)
            finally:
                node.destroy_node()
        except StartError as error:
            return str(error).replace(f'{tmp_path}/', '').removeprefix('wrong parameters:\n  ')
        finally:
            rclpy.try_shutdown()

    yield read_file


@pytest.mark.parametrize(
    'save',
    [
        lambda text: text.encode(),
        lambda text: text.replace('\n', '\r\n').encode('utf-8-sig'),
        lambda text: text.encode('utf-16'),
        lambda text: text.replace(': ', ':\t').replace('ours', '\u200b\u00a0').encode(),
        lambda text: text.replace('/**:', 'scout:\n camera:').encode(),
        lambda text: text.replace('/**:', '/*/camera:').encode(),
    ],
    ids='plain windows utf16 tabs nested wildcard'.split(),
)
def test_valid_parameter_file_is_parsed(read, save) -> None:
    assert read(save(GOOD)) == MEANT


@pytest.mark.parametrize(
    ('old', 'new', 'said'),
    [
        ('yard', '\u200byard', 'robot.yaml:3: swarm has an invisible character (U+200B); type the '
                               'line again'),
        ('yard', '\u00a0yard',
         'robot.yaml:3: swarm has a Unicode space that YAML does not treat as whitespace '
         '(U+00A0); type the line again'),
        ('yard', '\u201cyard\u201d',
         'robot.yaml:3: swarm: \u201cyard\u201d has curly quotes, which are not quotes in YAML; '
         'write "yard"'),
        ('500', '0500', 'robot.yaml:4: depth is 0500, which ROS reads as 320; write 500'),
        ('500', '5_00', "robot.yaml:4: depth is '5_00', but must be a whole number. How many."),
        ('0.5', '0,5', "robot.yaml:5: weight is '0,5', but must be a number. How much."),
        ('stop, ', 'stop\uff0cgo, ',
         'robot.yaml:6: labels: stop\uff0cgo has "\uff0c", which is not a separator in YAML; '
         'write ", ", or "stop\uff0cgo" in quotes if it is one item'),
        ('    depth', '\tdepth', 'robot.yaml:4: indented with a tab; YAML requires spaces'),
        ('  ros__', '\u00a0\u00a0ros__',
         'robot.yaml:2: has a Unicode space that YAML does not treat as whitespace (U+00A0); '
         'type the line again'),
        ('way"]', '', 'robot.yaml:7: not YAML: found unexpected end of stream (while scanning a '
                      'quoted scalar, line 6)'),
        ('  ros__parameters:\n', '',
         'robot.yaml:2: ROS cannot read it: Cannot have a value before ros__parameters; '
         'parameters belong under `ros__parameters:`'),
        (' yard', '', 'robot.yaml:3: ROS cannot read it: No value; write one, or delete the line'),
        ('/**', '/carrier/camera', NOTHING),
        (GOOD, '', NOTHING),
    ],
)  # fmt: skip
def test_invalid_parameter_file_is_rejected_with_location(
    read, old: str, new: str, said: str
) -> None:
    assert old in GOOD
    assert read(GOOD.replace(old, new).encode()) == said


def test_command_line_parameter_error_names_no_file(read) -> None:
    more = ('-p', 'depth:=many')
    said = read(GOOD.replace('    depth: 500\n', '').encode(), *more)
    assert said == "depth is 'many', but must be a whole number. How many."
