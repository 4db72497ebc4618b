"""Each test sets a real swarm up with one fault; `swarm doctor` reports that and nothing else."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterator
from contextlib import ExitStack
import os
from pathlib import Path
from random import Random
import socket
import sys

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
import pytest
from swarm_testing.belief_flood import LABELS
from swarm_testing.commands import swarm
from swarm_testing.doctor import doctor
from swarm_testing.doctor_fleet import SUBJECTS, Fleet, healthy, meanwhile, until
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.zenoh_network import expire, make_certificates

from swarm_consensus.core.health.finding import Severity
from swarm_consensus.core.processes.domains import reserve_domain_id
from swarm_consensus.core.processes.middleware import LOCALHOST_PARTICIPANTS_MAX
from swarm_consensus.msg import Belief, WorkerState

NO_RELAY = """
from swarm_consensus.core.link import dds_link
dds_link._RELAY = 'missing_module'
"""
# Once a second, the robot sends far more messages than a receiver takes in one step.
BURSTS = """
import time, zstandard
from swarm_consensus.core.node.frame_topics import FrameTopics
from swarm_consensus.core.transport.frame import TrafficClass
from swarm_consensus.core.transport.framer import Framer
from swarm_consensus.core.membership.peer_tracker import Presence
from swarm_consensus.core.runtime.wire import MESSAGES
batch = zstandard.compress(MESSAGES.encode_batch([Presence(probing=False)] * 1024))
frame, send, framer, due_s = Framer.frame, FrameTopics.send, None, 0.0
def remembering(self, *arguments, **options):
    global framer
    framer = self
    return frame(self, *arguments, **options)
def bursting(self, frames):
    global due_s
    if framer and time.monotonic() > due_s:
        due_s = time.monotonic() + 1.0
        frames = [*frames, *(frame(framer, TrafficClass.BULK, '', batch) for _ in range(200))]
    send(self, frames)
Framer.frame, FrameTopics.send = remembering, bursting
"""
# rmw_zenoh_cpp is no dependency, so the doctor is told that it is in use. The arguments begin
# with `python -m MODULE`.
AS_WITH_RMW_ZENOH = """
import sys
from swarm_consensus.cli.main import main
from swarm_consensus.core.processes import middleware
middleware.in_use = lambda network: 'rmw_zenoh_cpp'
sys.exit(main(sys.argv[4:]))
"""


@pytest.fixture
def fleet(processes: ProcessGroup, tmp_path: Path) -> Fleet:
    return Fleet(processes, tmp_path)


@pytest.fixture
def probe(ros_environment: dict[str, str]) -> Iterator[NodeProbe]:
    with NodeProbe('/robot_1') as it:
        yield it


@pytest.fixture
def link_domain() -> Iterator[int]:
    with reserve_domain_id() as domain:
        yield domain


# -- the file --------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    'content', [None, 'swarm: ward\nrobots: 1\nsubjcts: {}\n'], ids=['missing', 'typo']
)
def test_doctor_reports_an_invalid_swarm_file_as_json(fleet: Fleet, content: str | None) -> None:
    if content:
        fleet.file.write_text(content)
    result = doctor(fleet.file, ignore=['file-invalid'])
    assert result.codes == ['file-invalid'] and result.unexamined and not result.heard
    (found,) = result.findings
    assert found.severity is Severity.ERROR
    assert swarm('doctor', str(fleet.file)) == (1, '', f'{found.text}\n')


def test_doctor_reports_a_setting_without_effect(fleet: Fleet) -> None:
    fleet.write(1, SUBJECTS + 'metrics: {address: 127.0.0.1}\n')
    fleet.start(1)
    fleet.wait()
    assert 'metrics.address has no effect' in fleet.only('setting-doubtful').text


def test_doctor_reports_open_services_when_keys_use_a_shared_graph(fleet: Fleet) -> None:
    fleet.write(1, SUBJECTS + 'keys: {folder: keys}\n')
    assert swarm('keys', str(fleet.file))[0] == 0
    fleet.start(1)
    fleet.wait()
    assert 'link: private' in fleet.only('services-open').fix


def test_doctor_reports_a_shell_with_another_middleware(fleet: Fleet) -> None:
    fleet.write(1, network='transport: udp, middleware: rmw_fastrtps_cpp')
    fleet.start(1)
    fleet.wait()
    shell = {**os.environ, 'RMW_IMPLEMENTATION': 'rmw_cyclonedds_cpp'}
    result = until(lambda x: x.codes == ['other-middleware'], fleet.file, environment=shell)
    assert result.heard == ('robot_1',) and '=rmw_fastrtps_cpp' in result.findings[0].fix


def test_doctor_reports_the_rmw_zenoh_router(fleet: Fleet) -> None:
    fleet.write(1)
    fleet.start(1)
    fleet.wait()
    prefix = [sys.executable, '-c', AS_WITH_RMW_ZENOH]
    result = until(lambda x: x.codes == ['zenoh-router'], fleet.file, prefix=prefix)
    assert result.heard == ('robot_1',) and '7447' in result.findings[0].text


def test_doctor_reports_too_many_nodes_as_the_cause_of_a_missing_robot(fleet: Fleet) -> None:
    last = LOCALHOST_PARTICIPANTS_MAX + 1
    fleet.write(last, SUBJECTS + 'consensus: {voters_max: 1}\n', network='')
    fleet.start(1)
    fleet.wait()
    with ExitStack() as stack:
        # Only the number of participants matters, so idle nodes stand for the other robots.
        for number in range(2, last):
            stack.enter_context(NodeProbe(f'/robot_{number}'))
        fleet.start(last)
        fleet.wait()
        found = fleet.only('too-many-nodes', lambda x: f'robot_{last}' in x.robots)
    assert 'robot_1' not in found.robots and 'transport: udp' in found.text


# -- links and names -------------------------------------------------------------------------------


def test_doctor_reports_a_down_link_as_the_cause_of_a_missing_robot(
    fleet: Fleet, link_domain: int
) -> None:
    fleet.write(2, network=f'link: private, link_domain_id: {link_domain}')
    fleet.start(1)
    fleet.start(2, patch=NO_RELAY)
    found = fleet.only('link-problem', lambda x: 'no quorum' in x.text)
    assert found.robots == ('robot_2',) and 'the DDS link is down' in found.text


def test_doctor_reports_an_expired_certificate_as_the_cause_of_a_missing_robot(
    fleet: Fleet, link_domain: int
) -> None:
    expire(make_certificates(fleet.directory), 'robot_2')
    fleet.write(2, network=f'link: zenoh, link_domain_id: {link_domain}, certificates: tls')
    fleet.start(1, 2)
    fleet.nodes['robot_2/consensus_node'].wait_for_output('refuses the certificate')
    result = until(lambda x: x.codes == ['certificate-date'], fleet.file, '--as=laptop')
    (found,) = result.findings
    assert found.robots == ('robot_2',) and 'robot_2.pem is valid from 2000' in found.text


def test_doctor_reports_duplicate_robot_names_across_two_swarms(
    fleet: Fleet, processes: ProcessGroup, tmp_path: Path
) -> None:
    (tmp_path / 'other').mkdir()
    other = Fleet(processes, tmp_path / 'other')
    for each, name in ((fleet, 'ward'), (other, 'yard')):
        each.write(1)
        each.file.write_text(each.file.read_text().replace('ward', name))
        each.start(1)
        each.nodes['robot_1/consensus_node'].wait_for_output(
            'same namespace' if each is other else 'in contact with a quorum'
        )
    found = fleet.only('name-conflict')
    assert (found.robots, found.severity) == (('robot_1',), Severity.ERROR)
    assert found.text.startswith("robot 'robot_1' of swarm 'ward'") and "'yard'" in found.text


def test_doctor_reports_a_robot_that_exceeds_the_send_rate(fleet: Fleet) -> None:
    fleet.write(2)
    fleet.start(1)
    fleet.start(2, patch=BURSTS)
    fleet.wait()
    found = fleet.only('sender-limited')
    assert found.robots == ('robot_1',) and found.text.startswith('robot_2 sends more')


# -- the swarm -------------------------------------------------------------------------------------


def test_doctor_reports_that_only_two_of_three_robots_are_voters(fleet: Fleet) -> None:
    fleet.write(3, SUBJECTS + 'consensus: {voters_max: 0}\n')
    fleet.start(1, 2, 3)
    fleet.wait()
    words = ('--demote', 'robot_3', '--robot', 'robot_1', '--timeout', str(WAIT_S))
    assert swarm('members', *words)[0] == 0
    assert 'two voters' in fleet.only('no-spare-voter').text


def test_doctor_reports_beliefs_that_exceed_the_byte_budget(fleet: Fleet, probe: NodeProbe) -> None:
    subjects = f'subjects: {{sign: {{labels: {list(LABELS)}}}}}\n'
    fleet.write(2, subjects + 'consensus: {bytes_per_second: 20000}\n')
    fleet.start(1, 2)
    fleet.wait()
    one, two = (probe.publisher(Belief, f'/robot_{x}/belief', 100) for x in (1, 2))
    random = Random(1)

    def publish() -> None:
        for number in range(20):
            values = array('f', (-7 * random.random() for _ in LABELS))
            belief = Belief(subject=f'sign/{number}', log_likelihood=values)
            belief.header.stamp = probe.node.get_clock().now().to_msg()
            one.publish(belief)
            two.publish(belief)

    found = meanwhile(probe, publish, lambda: fleet.only('budget-exceeded'))
    assert 'bytes_per_second is too low: belief' in found.text


def on_duty(fleet: Fleet, probe: NodeProbe, *numbers: int) -> Callable[[], object]:
    """Add a task, and return a function that reports the workers of some robots as on duty."""
    fleet.wait()
    words = ('tasks', 'add', 'fetch', '1', '2', '--robot', 'robot_1', '--timeout', str(WAIT_S))
    assert swarm(*words)[0] == 0
    workers = [probe.publisher(WorkerState, f'/robot_{x}/worker') for x in numbers]
    return lambda: [each.publish(WorkerState(on_duty=True, speed=1.0)) for each in workers]


def test_doctor_reports_a_failing_task_scoring_function(fleet: Fleet, probe: NodeProbe) -> None:
    fleet.write(1, SUBJECTS + 'consensus: {tasks_scoring: "operator:truediv"}\n')
    fleet.start(1)
    found = meanwhile(probe, on_duty(fleet, probe, 1), lambda: fleet.only('task-problem'))
    assert found.robots == ('robot_1',) and 'bids for nothing' in found.text


def test_doctor_reports_differing_task_settings_as_one_finding(
    fleet: Fleet, probe: NodeProbe
) -> None:
    for number in (1, 2):
        fleet.write(2, SUBJECTS + f'consensus: {{tasks_discount: 0.{number}}}\n')
        fleet.start(number)

    def examine() -> str:
        fleet.nodes['robot_1/consensus_node'].wait_for_output('bids for tasks by other settings')
        return fleet.only('settings-differ').text

    assert 'tasks_discount' in meanwhile(probe, on_duty(fleet, probe, 1, 2), examine)


# -- nodes -----------------------------------------------------------------------------------------


def test_doctor_reports_that_the_metrics_port_is_in_use(fleet: Fleet) -> None:
    with socket.create_server(('127.0.0.1', 0)) as server:
        port = server.getsockname()[1]
        fleet.write(1, SUBJECTS + f'metrics: {{first_port: {port}}}\n')
        fleet.start(1)
        fleet.wait()
        found = fleet.only('no-metrics')
    assert found.robots == ('robot_1',) and f'127.0.0.1:{port}' in found.text
    until(healthy(1), fleet.file)


def test_doctor_reports_diagnostics_of_a_driver(fleet: Fleet, probe: NodeProbe) -> None:
    fleet.write(1)
    fleet.start(1)
    fleet.wait()
    status = DiagnosticStatus(
        level=DiagnosticStatus.WARN, name='/robot_1/base: motors', message='too hot'
    )
    driver, message = probe.publisher(DiagnosticArray, '/diagnostics'), DiagnosticArray()
    message.status = [status]
    found = meanwhile(probe, lambda: driver.publish(message), lambda: fleet.only('node-problem'))
    assert (found.robots, found.text) == (('robot_1',), 'base: motors: too hot')
