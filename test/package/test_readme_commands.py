"""Each command that the README shows runs in a test, or has a reason why it cannot."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from pathlib import Path
import re

import pytest
from swarm_testing.manual import README, ROOT, shell_commands, spans

# An inline span is a command if it has a program and arguments, or sets a variable of make.
COMMAND_SPAN = re.compile(r'(make|swarm|ros2|colcon|source|pip|python3?) .+|[A-Z_]+=.+')
PIP = 'python3 -m pip install --user --break-system-packages'


@dataclass(frozen=True, slots=True)
class RunBy:
    """
    The test that runs a command.

    :param test: name of the test function.
    :param recipe: for a make target, the part of its recipe that the test runs. Tests do not call
        the target itself, because its set-up would change the environment in which they run.
    """

    test: str
    recipe: str = ''


EXAMPLE = RunBy('test_example_of_the_readme_runs_as_printed')
COLCON = RunBy('test_the_package_is_in_the_ament_index')
TESTED = {
    'make demo': RunBy('test_short_demo_exits_successfully_and_writes_a_plot', 'swarm demo'),
    'make demo-gazebo': RunBy(
        'test_the_search_finds_the_objects_although_the_leader_is_killed', 'swarm sim --gazebo'
    ),
    'make demo-shift': RunBy(
        'test_demo_passes_with_its_ten_robots_and_three_faults',
        'swarm sim worlds/shift/doors.yaml --shift',
    ),
    'DASHBOARD=1': RunBy('test_demo_serves_the_dashboard_and_ctrl_c_leaves_no_process'),
    'make bench ONLY=detection': RunBy(
        'test_benchmark_of_the_readme_prints_a_table_and_writes_its_file', 'python -m bench'
    ),
    'make docs': RunBy('test_manual_builds_as_a_site_without_warnings', 'sphinx-build'),
    'swarm up swarm.yaml': EXAMPLE,
    'swarm decide sign --why --robot robot_1': RunBy(
        'test_robots_of_the_readme_decide_from_their_cameras'
    ),
    'swarm members --add': RunBy('test_robots_join_a_running_swarm_under_load'),
    'swarm feed': RunBy('test_documented_feed_commands_detect_objects_in_a_video'),
    # It is skipped without a ROS 2 installation, because `launch` has no wheel.
    'ros2 launch swarm_consensus swarm.launch.py swarm_file:=/path/to/swarm.yaml': RunBy(
        'test_nodes_start_named_and_namespaced_and_end_cleanly'
    ),
    'colcon build --packages-select swarm_consensus': COLCON,
    'source install/setup.bash': COLCON,
}

CHANGES_THE_MACHINE = 'it would change the system Python; test_wheels_resolve.py resolves the list'
NOT_TESTED = {
    'make test': 'it runs the tests',
    'make test-all': 'it runs the tests',
    'source .venv/bin/activate': 'the script belongs to venv',
    'cd ~/ws/src': "it enters the reader's workspace",
    'cd ..': "it enters the reader's workspace",
    'git clone <this repository> swarm_consensus': 'it needs the address of the repository',
    'rosdep install --from-paths src --ignore-src -y': (
        'it needs root and the ROS 2 apt repository; test_metadata.py checks the keys'
    ),
    f'{PIP} -r src/swarm_consensus/requirements-ros.txt': CHANGES_THE_MACHINE,
    "python3 -c 'import onnxruntime'": 'it only decides whether the next command runs',
    f'{PIP} onnxruntime': CHANGES_THE_MACHINE,
}


def commands_of(page: Path) -> set[str]:
    return {*shell_commands(page), *filter(COMMAND_SPAN.fullmatch, spans(page))}


@cache
def existing_tests() -> set[str]:
    return {
        name
        for file in (ROOT / 'test').rglob('test_*.py')
        for name in re.findall(r'^(?:async )?def (test_\w+)', file.read_text(), re.MULTILINE)
    }


def test_every_command_of_the_readme_has_a_test_or_a_reason() -> None:
    assert commands_of(README) == TESTED.keys() | NOT_TESTED.keys()


@pytest.mark.parametrize('command', TESTED)
def test_command_has_an_existing_test_that_runs_its_recipe(command: str) -> None:
    run_by = TESTED[command]
    assert run_by.test in existing_tests()
    if command.startswith('make '):
        target = command.split()[1]
        rule = re.search(rf'^{target}:.*\n(\t.*\n)+', (ROOT / 'Makefile').read_text(), re.MULTILINE)
        assert rule and run_by.recipe
        assert f'$(BIN)/{run_by.recipe}' in rule[0]


def test_commands_are_found_in_blocks_and_in_sentences(tmp_path: Path) -> None:
    page = tmp_path / 'page.md'
    page.write_text('`swarm top` or `GUI=1`, not `swarm.yaml`\n```sh\ncd a && make b  # c\n```\n')
    assert commands_of(page) == {'swarm top', 'GUI=1', 'cd a', 'make b'}
