"""Startup, parameters, failures and shutdown of a managed node, as a real process."""

from __future__ import annotations

import json
from pathlib import Path
import signal
import sys
import time

import pytest
import rclpy
from swarm_testing.idleness import assert_idle, threads_of
from swarm_testing.node_probe import NodeProbe
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.core.ros.managed import EXIT_CONFIGURATION
from swarm_consensus.core.ros.parameters import LISTS, NodeParameters
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.ros.processes.middleware import FASTDDS_PROFILES
from swarm_consensus.core.settings.schema import sections

NODE = 'sample'
ACTIVE = 'now active'

# A node with one parameter of each kind; `fail` selects how it fails.
SAMPLE = """
import os, signal, sys, time
from std_msgs.msg import String
from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.ros.executor import run
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters

PARAMETERS = (
    Parameter('fail', '', 'Where to fail.', choices=('', 'configure', 'activate', 'bug', 'timer')),
    Parameter('name', '', 'Some name.', required=True),
    Parameter('fraction', 0.5, 'Some share.', 's', 0.0, 1.0, tunable=True),
    Parameter('count', 3, 'Some number.', minimum=1, maximum=9, tunable=True),
    Parameter('words', [], 'Some words.', element=str),
    Parameter('weights', [1.0, 2.0], 'Some weights.', minimum=0.0, tunable=True),
    Parameter('interrupted', False, 'Whether to get SIGINT in the constructor.'),
)


class Sample(ManagedNode):
    def __init__(self):
        super().__init__('sample')
        self.settings = NodeParameters(self, check=self.check, changed=self.changed)
        values = self.settings.declare(PARAMETERS)
        self.settings.warn_of_unknown()
        print('values', {k: values[k] for k in ('fraction', 'count', 'words', 'weights')})
        if values['interrupted']:
            os.kill(os.getpid(), signal.SIGINT)
            time.sleep(1.0)

    def check(self, after):
        return 'count times fraction is too much' if after['count'] * after['fraction'] > 4 else ''

    def changed(self, changed):
        print('changed', changed)

    def configure(self):
        self.publisher = self.create_lifecycle_publisher(String, 'words', 10)
        fail = self.settings.values['fail']
        if fail == 'configure':
            raise StartError('configure does not want to')
        if fail == 'bug':
            raise ZeroDivisionError('a broken invariant')
        if fail == 'timer':
            self.create_timer(0.05, self.tick)

    def activate(self):
        if self.settings.values['fail'] == 'activate':
            raise StartError('activate does not want to')
        print('now active')

    def deactivate(self):
        print('now inactive')

    def release(self):
        print('released')

    def tick(self):
        raise ZeroDivisionError('a broken invariant')


sys.exit(run(Sample))
"""


@pytest.fixture
def start(processes: ProcessGroup, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    (tmp_path / 'sample.py').write_text(SAMPLE)
    # Run it as a module, so that it is forked with all imports already loaded.
    monkeypatch.chdir(tmp_path)

    def start_it(*arguments: str, **parameters) -> Process:
        command = [sys.executable, '-m', 'sample', '--ros-args', *arguments]
        for name, value in ({'name': 'x'} | parameters).items():
            if value is not None:
                command += ['-p', f'{name}:={json.dumps(value)}']
        return processes.start(command, NODE)

    return start_it


# -- startup and shutdown --------------------------------------------------------------------------


def test_node_activates_automatically_and_exits_on_a_signal(start):
    node = start()
    node.wait_for_output(ACTIVE)
    assert node.interrupt() == 0
    assert node.output.splitlines()[-2:] == ['now inactive', 'released']


def test_fast_dds_type_lookup_is_disabled(processes: ProcessGroup, start):
    """Fast DDS runs no type lookup thread, which can crash (core/ros/processes/middleware.py)."""
    for name in FASTDDS_PROFILES:
        (processes.environment or {}).pop(name, None)
    node = start()
    node.wait_for_output(ACTIVE)
    threads = {path.read_text().strip() for path in Path(f'/proc/{node.pid}/task').glob('*/comm')}
    if not any(name.startswith('dds.udp') for name in threads):
        pytest.skip('this Fast DDS does not name its threads')
    assert not {name for name in threads if name.startswith('dds.tls')}, threads


def test_repeated_shutdown_signals_still_exit_cleanly(start):
    node = start()
    node.wait_for_output(ACTIVE)
    for number in (signal.SIGINT, signal.SIGINT, signal.SIGTERM):
        if node.alive:
            node._child.send_signal(number)
    assert node.wait() == 0
    assert 'Traceback' not in node.output


def test_signal_during_node_construction_exits_cleanly(start):
    node = start(interrupted=True)
    assert node.wait() == 0
    assert ACTIVE not in node.output
    assert 'Traceback' not in node.output


def test_configure_failure_is_logged_without_a_traceback(start):
    node = start(fail='configure')
    assert node.wait() == EXIT_CONFIGURATION
    assert 'cannot start: configure does not want to' in node.output
    assert 'Traceback' not in node.output
    assert 'released' in node.output  # the partial setup is cleaned up


def test_activate_failure_is_logged_without_a_traceback(start):
    node = start(fail='activate')
    assert node.wait() == 1  # a retry may succeed
    assert 'cannot start: activate does not want to' in node.output
    assert 'Traceback' not in node.output


def test_a_bug_in_a_transition_is_not_swallowed(start):
    node = start(fail='bug')
    assert node.wait() != 0
    assert 'ZeroDivisionError: a broken invariant' in node.output
    assert 'in configure' in node.output  # the traceback


def test_a_bug_in_a_callback_ends_the_process_with_its_traceback(start):
    node = start(fail='timer')
    assert node.wait() not in (0, EXIT_CONFIGURATION)
    assert 'ZeroDivisionError: a broken invariant' in node.output
    assert 'in tick' in node.output


def test_idle_node_sleeps(start):
    node = start()
    node.wait_for_output(ACTIVE)
    time.sleep(1.0)

    assert_idle(threads_of(node.pid), wake_ups_per_s_max=50, seconds=3.0)


# -- parameters -----------------------------------------------------------------------------------


def values(node: Process) -> str:
    return node.wait_for_output('values').partition(' ')[2]


def test_parameters_have_their_default_values(start):
    wanted = "{'fraction': 0.5, 'count': 3, 'words': [], 'weights': [1.0, 2.0]}"
    assert values(start()) == wanted


def test_overrides_are_converted_to_the_parameter_type(start):
    node = start(fraction=1, words=['a', 'b'], weights=[1, 2], count=9)
    wanted = "{'fraction': 1.0, 'count': 9, 'words': ['a', 'b'], 'weights': [1.0, 2.0]}"
    assert values(node) == wanted


def test_empty_list_parameter_is_accepted(start):
    node = start(words=[], weights=[])
    assert values(node).endswith("'words': [], 'weights': []}")


def test_all_invalid_parameters_are_reported_together(start):
    node = start(
        name=None, fraction=2.0, count=1.5, fail='later', words=[1], weights=[-1.0], nmae='x'
    )
    assert node.wait() == EXIT_CONFIGURATION
    for said in (
        'name is not set. Some name.',
        'fraction is 2 s, but must be between 0 and 1 s',
        'count is 1.5, but must be',
        "fail is 'later', but must be one of",
        'words is 1, but must be',
        'weights is -1, but must be at least 0',
    ):
        assert said in node.output
    assert 'Traceback' not in node.output


def test_misspelt_parameter_name_logs_a_suggestion(start):
    start(fractoin=0.2).wait_for_output(
        'unknown parameter fractoin has no effect; did you mean fraction?'
    )


def test_set_parameters_service_validates_changes(start):
    node = start()
    node.wait_for_output(ACTIVE)
    with NodeProbe('/') as probe:
        assert probe.set_parameter(NODE, 'fraction', 0.25).successful
        node.wait_for_output("changed {'fraction': 0.25}")
        assert probe.get_parameter(NODE, 'fraction') == 0.25
        assert probe.set_parameter(NODE, 'weights', [4.0]).successful
        node.wait_for_output("changed {'weights': [4.0]}")
        # Integers are accepted for floats, as users type them in `ros2 param set`.
        assert probe.set_parameter(NODE, 'fraction', 1).successful
        node.wait_for_output("changed {'fraction': 1.0}")
        assert probe.set_parameter(NODE, 'weights', [2, 3]).successful
        node.wait_for_output("changed {'weights': [2.0, 3.0]}")
        for name, value, said in (
            ('fraction', 1.5, 'range'),
            ('weights', [-1.0], 'weights is -1, but must be at least 0'),
            ('name', 'other', 'read-only'),
            ('count', 'three', 'type'),
        ):
            refused = probe.set_parameter(NODE, name, value)
            assert not refused.successful
            assert said in refused.reason, name
        assert probe.set_parameter(NODE, 'fraction', 1.0).successful
        refused = probe.set_parameter(NODE, 'count', 5)
        assert refused.reason == 'count times fraction is too much'
        assert probe.get_parameter(NODE, 'count') == 3


PROGRAM = """
from pathlib import Path
import sys
import time
from swarm_consensus.core.ros.node.consensus_node import ConsensusNode
from swarm_consensus.core.ros.executor import run

def left():
    names = []
    for task in Path('/proc/self/task').iterdir():
        try:
            names.append((task / 'comm').read_text().strip())
        except (FileNotFoundError, ProcessLookupError):
            pass
    return sorted(name for name in names if name.startswith('dds.udp'))

code = run(ConsensusNode, sys.argv)
# The kernel shows a thread for a moment longer than it runs.
until = time.monotonic() + 5.0
while (names := left()) and time.monotonic() < until:
    time.sleep(0.01)
print(code, names)
"""


@pytest.mark.parametrize(
    ('robots', 'code', 'forked'),
    rest_in_soak(
        [('[nobody]', 0, False), ('[a, b]', 2, True), ('[nobody]', 0, True), ('[a, b]', 2, False)],
        kept=2,
    ),
)
def test_no_dds_thread_outlives_the_node(
    processes, tmp_path, monkeypatch, robots: str, code: int, forked: bool
):
    """No DDS thread outlives the node; such threads can crash Python at exit."""
    given = {'swarm': 'team', 'robot': 'nobody', 'robots': robots}
    arguments = [word for name, value in given.items() for word in ('-p', f'{name}:={value}')]
    (tmp_path / 'program.py').write_text(PROGRAM)
    monkeypatch.chdir(tmp_path)
    program = ['-m', 'program'] if forked else ['program.py']
    node = processes.start([sys.executable, *program, '--ros-args', *arguments], 'program')
    if not code:
        node.wait_for_output('in contact with a quorum')
        node.interrupt()
    assert node.wait() == 0
    assert node.output.splitlines()[-1] == f'{code} []'


@pytest.mark.parametrize(
    'section', [sections()['consensus'], sections()['inference']], ids=lambda section: section.where
)
def test_every_parameter_has_a_value_for_param_dump(ros_environment, monkeypatch, section):
    """Every parameter has a value; one unset value makes `ros2 param dump` print nothing."""
    for name, value in ros_environment.items():
        monkeypatch.setenv(name, value)
    rclpy.init()
    node = rclpy.create_node('asked')
    try:
        declared = [each for each in section.parameters if not each.required]
        NodeParameters(node).declare(declared)
        found = node.get_parameters([each.name for each in declared])
        assert [each.value for each in found] == [each.default for each in declared]
        empty = {each.type_ for each in found if each.value == []}
        assert empty and empty <= set(LISTS.values())
    finally:
        destroy_last_node(node)
        rclpy.shutdown()
