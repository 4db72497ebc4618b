"""
Each test sets a real swarm up with one fault; `swarm doctor` reports that and nothing else.

test_doctor_views.py checks the same verdicts on recorded views, so most scenarios are `soak` tests.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterator
from contextlib import ExitStack
import os
from pathlib import Path
from random import Random
import socket

import pytest
from swarm_testing import doctor_swarm_verdicts as verdicts
from swarm_testing.commands import swarm
from swarm_testing.doctor_fleet import SUBJECTS, Fleet, meanwhile
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.zenoh_network import expire, make_certificates

from swarm_consensus.core.ros.processes.domains import reserve_domain_id
from swarm_consensus.core.ros.processes.middleware import PEER_PARTICIPANTS
from swarm_consensus.msg import Belief, WorkerState

NO_RELAY = """
from swarm_consensus.core.radio.link import dds_link
dds_link._RELAY = 'missing_module'
"""
# Once a second, the robot sends far more messages than a receiver takes in one step.
BURSTS = """
import time, zstandard
from swarm_consensus.core.ros.node.frame_topics import FrameTopics
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.core.radio.framer import Framer
from swarm_consensus.core.members.name_claim import Presence
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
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


@pytest.fixture
def link_domain() -> Iterator[int]:
    with reserve_domain_id() as domain:
        yield domain


# -- the file --------------------------------------------------------------------------------------


@pytest.mark.soak
def test_doctor_reports_a_setting_without_effect(fleet: Fleet) -> None:
    fleet.write(1, SUBJECTS + 'metrics: {address: 127.0.0.1}\n')
    fleet.start(1)
    fleet.wait()
    fleet.expect(verdicts.setting_without_effect)


@pytest.mark.soak
def test_doctor_reports_an_open_swarm_without_failing(fleet: Fleet) -> None:
    fleet.write(1, network='transport: udp, open: true')
    fleet.start(1)
    fleet.wait()
    fleet.expect(verdicts.open_swarm, ignore=('disk-temporary',))


@pytest.mark.soak
def test_doctor_reports_a_shell_with_another_middleware(fleet: Fleet) -> None:
    fleet.write(1, network='transport: udp, middleware: rmw_fastrtps_cpp')
    fleet.start(1)
    fleet.wait()
    shell = {**os.environ, 'RMW_IMPLEMENTATION': 'rmw_cyclonedds_cpp'}
    fleet.expect(verdicts.shell_with_other_middleware, environment=shell)


@pytest.mark.soak
def test_doctor_reports_the_rmw_zenoh_router(fleet: Fleet) -> None:
    fleet.write(1)
    fleet.start(1)
    fleet.wait()
    fleet.expect(verdicts.rmw_zenoh_router, middleware='rmw_zenoh_cpp')


@pytest.mark.soak
def test_doctor_reports_too_many_nodes_as_the_cause_of_a_missing_robot(fleet: Fleet) -> None:
    last = PEER_PARTICIPANTS + 1
    network = 'static_peers: [127.0.0.1], open: true'
    fleet.write(last, SUBJECTS + 'consensus: {voters_max: 1}\n', network=network)
    fleet.start(1)
    fleet.wait()
    with ExitStack() as stack:
        # Only the number of participants matters, so idle nodes stand for the other robots.
        for number in range(2, last):
            stack.enter_context(NodeProbe(f'/robot_{number}'))
        fleet.start(last)
        fleet.wait()
        fleet.expect(verdicts.too_many_nodes)


# -- links and names -------------------------------------------------------------------------------


@pytest.mark.soak
def test_doctor_reports_a_down_link_as_the_cause_of_a_missing_robot(
    fleet: Fleet, link_domain: int
) -> None:
    fleet.write(2, network=f'link: private, link_domain_id: {link_domain}')
    fleet.start(1)
    fleet.start(2, patch=NO_RELAY)
    fleet.expect(verdicts.link_down)


@pytest.mark.soak
def test_doctor_reports_an_expired_certificate_as_the_cause_of_a_missing_robot(
    fleet: Fleet, link_domain: int
) -> None:
    expire(make_certificates(fleet.directory), 'robot_2')
    fleet.write(2, network=f'link: zenoh, link_domain_id: {link_domain}, certificates: tls')
    fleet.start(1, 2)
    fleet.nodes['robot_2/consensus_node'].wait_for_output('refuses the certificate')
    fleet.expect(verdicts.expired_certificate, words=[fleet.file, '--as=laptop'])


@pytest.mark.soak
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
    fleet.expect(verdicts.name_in_two_swarms)


@pytest.mark.soak
def test_doctor_reports_a_robot_that_exceeds_the_send_rate(fleet: Fleet) -> None:
    fleet.write(2)
    fleet.start(1)
    fleet.start(2, patch=BURSTS)
    fleet.wait()
    fleet.expect(verdicts.sender_over_limit)


# -- the swarm -------------------------------------------------------------------------------------


@pytest.mark.soak
def test_doctor_reports_that_only_two_of_three_robots_are_voters(fleet: Fleet) -> None:
    fleet.write(3, SUBJECTS + 'consensus: {voters_max: 0}\n')
    fleet.start(1, 2, 3)
    fleet.wait()
    words = ('--demote', 'robot_3', '--robot', 'robot_1', '--timeout', str(WAIT_S))
    assert swarm('members', *words)[0] == 0
    fleet.expect(verdicts.two_voters_of_three_robots)


@pytest.mark.soak
def test_doctor_reports_beliefs_that_exceed_the_byte_budget(fleet: Fleet, probe: NodeProbe) -> None:
    labels = [f'label_{number}' for number in range(200)]
    subjects = f'subjects: {{sign: {{labels: {labels}}}}}\n'
    fleet.write(2, subjects + 'consensus: {bytes_per_second: 20000}\n')
    fleet.start(1, 2)
    fleet.wait()
    one, two = (probe.publisher(Belief, f'/robot_{x}/belief', 100) for x in (1, 2))
    random = Random(1)

    def publish() -> None:
        for number in range(20):
            values = array('f', (-7 * random.random() for _ in labels))
            belief = Belief(subject=f'sign/{number}', log_likelihood=values)
            belief.header.stamp = probe.node.get_clock().now().to_msg()
            one.publish(belief)
            two.publish(belief)

    meanwhile(probe, publish, lambda: fleet.expect(verdicts.beliefs_over_budget))


def on_duty(fleet: Fleet, probe: NodeProbe, *numbers: int) -> Callable[[], object]:
    """Add a task, and return a function that reports the workers of some robots as on duty."""
    fleet.wait()
    words = ('tasks', 'add', 'fetch', '1', '2', '--robot', 'robot_1', '--timeout', str(WAIT_S))
    assert swarm(*words)[0] == 0
    workers = [probe.publisher(WorkerState, f'/robot_{x}/worker') for x in numbers]
    return lambda: [each.publish(WorkerState(on_duty=True, speed=1.0)) for each in workers]


@pytest.mark.soak
def test_doctor_reports_a_failing_task_scoring_function(fleet: Fleet, probe: NodeProbe) -> None:
    fleet.write(1, SUBJECTS + 'consensus: {tasks_scoring: "operator:truediv"}\n')
    fleet.start(1)
    meanwhile(probe, on_duty(fleet, probe, 1), lambda: fleet.expect(verdicts.failing_task_scoring))


@pytest.mark.soak
def test_doctor_reports_differing_task_settings_as_one_finding(
    fleet: Fleet, probe: NodeProbe
) -> None:
    for number in (1, 2):
        fleet.write(2, SUBJECTS + f'consensus: {{tasks_discount: 0.{number}}}\n')
        fleet.start(number)

    def examine() -> None:
        fleet.nodes['robot_1/consensus_node'].wait_for_output('bids for tasks by other settings')
        fleet.expect(verdicts.differing_task_settings)

    meanwhile(probe, on_duty(fleet, probe, 1, 2), examine)


# -- nodes -----------------------------------------------------------------------------------------


@pytest.mark.soak
def test_doctor_reports_that_the_metrics_port_is_in_use(fleet: Fleet) -> None:
    with socket.create_server(('127.0.0.1', 0)) as server:
        port = server.getsockname()[1]
        fleet.write(1, SUBJECTS + f'metrics: {{first_port: {port}}}\n')
        fleet.start(1)
        fleet.wait()
        (found,) = fleet.expect(verdicts.metrics_port_in_use).findings
    assert f'127.0.0.1:{port}' in found.text
    fleet.expect(verdicts.one_healthy_robot, 'metrics_port_freed')
