"""Tests that generated parameter files are read back unchanged by YAML, and so by rcl."""

from __future__ import annotations

from pathlib import Path

from hypothesis import given
from hypothesis import strategies as st
import pytest
import yaml

from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.parameter_file import (
    logger_name,
    parameter_yaml,
    prepare,
    tool_environment,
)
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.swarm_file import parse_swarm

TEXT = st.text(st.characters(exclude_categories=('Cs',)))
SCALARS = (
    st.booleans(),
    st.integers(-(2**63), 2**63 - 1),
    st.floats(allow_nan=False, allow_infinity=False),
    TEXT,
)
VALUES = st.one_of(*SCALARS, *(st.lists(scalar) for scalar in SCALARS))


@pytest.mark.slow
@given(st.dictionaries(TEXT.filter(bool), VALUES))
def test_parameter_values_round_trip_with_their_types(parameters: dict[str, Value]) -> None:
    text = parameter_yaml('/robot_1/node', parameters)
    read = yaml.safe_load(text)['/robot_1/node']['ros__parameters']
    given = {name: value for name, value in parameters.items() if value != []}
    assert read == given
    assert [type(value) for value in read.values()] == [type(v) for v in given.values()]


def test_ambiguous_strings_are_quoted() -> None:
    text = parameter_yaml('/n', {'a': '3', 'b': 'true', 'c': 3.0, 'd': 1e-05, 'e': ['1', '2']})
    assert text.splitlines()[2:] == [
        '    "a": "3"',
        '    "b": "true"',
        '    "c": 3.0',
        '    "d": 1.0e-05',
        '    "e": ["1", "2"]',
    ]


def test_prepared_node_arguments_point_to_generated_files(tmp_path: Path) -> None:
    swarm = parse_swarm(
        'swarm: t\nrobots: [{name: a, namespace: fleet/a}]\nsubjects: {sign: {}}\n'
        'topics: {decision: /d}\nnetwork: {discovery: subnet, interface: lo}\n',
        tmp_path / 'swarm.yaml',
    )
    prepared = prepare(compose(swarm)[0], tmp_path)
    assert prepared.ros_arguments('debug') == [
        '--ros-args',
        '-r',
        '__node:=consensus_node',
        '-r',
        '__ns:=/fleet/a',
        '-r',
        'decision:=/d',
        '--params-file',
        str(tmp_path / 'fleet.a.consensus_node.yaml'),
        '--log-level',
        'fleet.a.consensus_node:=debug',
    ]
    parameters = yaml.safe_load(prepared.parameter_file.read_text())
    assert parameters['/fleet/a/consensus_node']['ros__parameters']['robot'] == 'a'
    variable = middleware.profile_variables()[0]
    assert Path(prepared.environment[variable]).read_text() == prepared.spec.files[variable]


def test_tool_environment_matches_robot_network_settings(tmp_path: Path) -> None:
    network = NetworkSettings(7, 'localhost', (), '', 'rmw_fastrtps_cpp', 'udp')
    environment = tool_environment(network, tmp_path)
    assert environment['ROS_DOMAIN_ID'] == '7'
    assert environment['RMW_IMPLEMENTATION'] == 'rmw_fastrtps_cpp'
    for variable, text in middleware.files(network).items():
        assert Path(environment[variable]).read_text() == text


def test_logger_name_in_root_namespace_is_node_name() -> None:
    assert logger_name(NodeSpec('a', 'p', 'e', 'n', '/', {})) == 'n'
