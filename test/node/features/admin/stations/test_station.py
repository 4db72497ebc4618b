"""Three robots on a private link, used through station processes."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
import itertools
import json
import os
from pathlib import Path
import re
import sys
import time

import pytest
from rclpy.node import Node
from std_msgs.msg import Bool
from swarm_testing.commands import swarm as run_swarm
from swarm_testing.dashboard import read_collections
from swarm_testing.keyed_swarm import OBSERVER, OPERATOR, secret_of, write_keys_section
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import spin_until, wait_until
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.client import Status, SwarmClient, TopicRefusedError
from swarm_consensus.core.radio.keys.key_files import write_own_key
from swarm_consensus.core.ros.context import make_context, make_executor
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.ros.processes.domains import reserve_domain_id
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.msg import Belief, Decision, StopState

ROBOTS = ('r1', 'r2', 'r3')
PATIENT = ('--timeout', str(WAIT_S))
FILE = """
swarm: yard
robots: [r1, r2, r3]
network: {link: private}
consensus: {election_ticks: 100, heartbeat_ticks: 20}
subjects: {mode: {labels: [a, b]}, sign: {labels: [a, b]}}
"""


@dataclass
class Yard:
    group: ProcessGroup
    robots: RobotProcesses
    file: str

    def start(self, *words: str) -> Process:
        command = [sys.executable, '-m', 'swarm_consensus.cli.main', *words]
        return self.group.start(command, words[0])

    @contextmanager
    def station(self, name: str) -> Iterator[Process]:
        """Run a station in a domain of its own, and join that domain."""
        with reserve_domain_id() as domain, pytest.MonkeyPatch.context() as patch:
            station = self.start('station', self.file, '--name', name, '--domain', str(domain))
            station.wait_for_output('mirrors r1, r2, r3')
            patch.setenv('ROS_DOMAIN_ID', str(domain))
            yield station
            assert station.interrupt() == 0
            assert 'Traceback' not in station.output


@pytest.fixture(scope='module')
def yard(tmp_path_factory) -> Iterator[Yard]:
    folder = tmp_path_factory.mktemp('yard')
    with shared_processes(folder) as group:
        network = f'link: private, domain_id: {os.environ["ROS_DOMAIN_ID"]}'
        content = FILE.replace('link: private', network)
        robots = RobotProcesses.from_text(
            group, folder, content + write_keys_section(folder, 'yard', ROBOTS)
        )
        robots.start_all()
        robots.wait_for_quorum()
        yield Yard(group, robots, str(folder / 'swarm.yaml'))


def descendants(pid: int) -> list[int]:
    tasks = Path(f'/proc/{pid}/task').glob('*/children')
    children = [int(each) for task in tasks for each in task.read_text().split()]
    return [*children, *(each for child in children for each in descendants(child))]


def is_running(pid: int) -> bool:
    try:
        return Path(f'/proc/{pid}/stat').read_text().rpartition(') ')[2][0] != 'Z'
    except (FileNotFoundError, ProcessLookupError):
        return False


@contextmanager
def user_node():
    context = make_context()
    executor, node = make_executor(context), Node('user', context=context)
    executor.add_node(node)

    try:
        yield node, executor
    finally:
        executor.shutdown()
        destroy_last_node(node)
        context.shutdown()


async def ask_as_an_observer() -> None:
    async with SwarmClient.connect('r1') as client:
        refused = await client.propose('mode', 'a')
        assert refused.status is Status.REFUSED and '`propose:mode`' in refused.reason
        run = await client.run_mission('m', 'patrol')
        assert run.status is Status.REFUSED and 'lacks the right' in run.reason
        with pytest.raises(TopicRefusedError, match='lacks the right'):
            await anext(client.key_events())


def test_observer_can_only_press_the_stop_button_and_refusals_name_the_right(yard):
    with yard.station(OBSERVER) as station, user_node() as (node, executor):
        asyncio.run(asyncio.wait_for(ask_as_an_observer(), 2 * WAIT_S))
        station.wait_for_output('lacks the right')

        states = []
        node.create_subscription(StopState, '/r2/stop_state', states.append, latched_qos(1))
        button = node.create_publisher(Bool, '/r1/stop_button', 10)
        spin_until(executor, button.get_subscription_count)
        for pressed in (False, False, True, False):
            button.publish(Bool(data=pressed))
        spin_until(executor, lambda: states and states[-1].stops)
        station.wait_for_output('lacks the right `publish_button`')
    assert run_swarm('stop', '--release', '--as', OPERATOR, yard.file, *PATIENT)[0] == 0


def test_concurrent_commands_start_their_own_stations_and_leave_no_process(yard):
    own = ('--swarm-file', yard.file, '--as', OPERATOR)
    watch = yard.start('kv', 'watch', 'side', '--past', '--robot', 'r1', *own, *PATIENT)
    put = yard.start('kv', 'put', 'side', 'by_side', '--robot', 'r2', *own, *PATIENT)
    assert put.wait() == 0
    watch.wait_for_output('by_side')
    started = descendants(watch.pid)
    assert started
    os.kill(watch.pid, 9)
    wait_until(lambda: not any(map(is_running, started)))


@pytest.mark.soak
def test_mcp_server_and_views_work_through_a_station(yard, tmp_path):
    # These imports take seconds, which only this test should pay.
    from mcap.reader import make_reader
    from mcp import Client, StdioServerParameters

    command = ['-m', 'swarm_consensus.cli.main', 'mcp', yard.file, '--as', OBSERVER]
    command += ['--robot', 'r1', '--timeout', str(WAIT_S)]
    server = StdioServerParameters(command=sys.executable, args=command, env=yard.group.environment)

    async def use(url: str) -> None:
        async with Client(server) as client:
            status = await client.call_tool('swarm_status', {})
            assert json.loads(status.content[0].text)['can_decide']
        heard = 0
        while heard < len(ROBOTS):
            robots = (await read_collections(url)).get('robots', {})
            heard = sum(row['heard'] for row in robots.values())

    dashboard = yard.start('dashboard', yard.file, '--as', OBSERVER, '--port', '0')
    url = re.search(r'http://\S+', dashboard.wait_for_output('http://'))[0]
    asyncio.run(asyncio.wait_for(use(url), 2 * WAIT_S))
    assert dashboard.interrupt() == 0

    bag = tmp_path / 'run.mcap'
    record = yard.start('record', yard.file, '--as', OBSERVER, '-o', str(bag))
    record.wait_for_output('refused: ')
    time.sleep(2.0)
    assert record.interrupt() == 0
    with bag.open('rb') as file:
        topics = {each.topic for each in make_reader(file).get_summary().channels.values()}
    assert any(topic.endswith('/swarm_status') for topic in topics)


def test_station_reports_that_its_key_is_not_admitted(yard):
    write_own_key(Path(yard.file).with_name('keys'), 'yard', 'eve', secret_of('eve'))
    with reserve_domain_id() as domain:
        station = yard.start('station', yard.file, '--name', 'eve', '--domain', str(domain))
        station.wait_for_output('not admitted')
        station.wait_for_output('no robot is heard')
        assert station.interrupt() == 0


def test_the_stop_works_with_and_without_a_station(yard):
    def stop(*words: str) -> tuple[str, str]:
        # Without gates, the verb waits for its whole timeout; a stalled robot needs a longer one.
        for timeout in ('2', '10', '60'):
            _, out, errors = run_swarm('stop', *words, '--timeout', timeout)
            if 'stops in force: r' in out and 'NOT HEARD' not in out:
                break
        return out, errors

    for file in ([yard.file], []):
        out, errors = stop(*file, '--robot', 'r1')
        assert all(robot in out for robot in ROBOTS) and 'stops in force: r' in out
        assert ('no station can start' in errors) == bool(file)
    out, _ = stop(yard.file, '--as', OBSERVER)
    assert 'stops in force: r' in out and 'NOT HEARD' not in out
    release = ('--release', '--robot', 'r1', *PATIENT)
    code, _, errors = run_swarm('stop', yard.file, '--as', OBSERVER, *release)
    assert code == 1 and 'lacks the right `release_stop`' in errors
    assert run_swarm('stop', '--release', '--timeout', str(WAIT_S))[0] == 0


def top_shows(yard: Yard, *words: str) -> bool:
    code, out, _ = run_swarm('top', '--once', yard.file)
    return code == 0 and all(word in out for word in words)


@pytest.mark.soak
def test_beliefs_published_at_a_station_count_are_not_echoed_and_show_in_top(yard):
    with yard.station(OPERATOR), user_node() as (node, executor):
        decisions, seen = [], []
        node.create_subscription(Decision, '/r3/decision', decisions.append, latched_qos(100))
        node.create_subscription(Belief, '/r1/belief', seen.append, 100)
        publishers = {each: node.create_publisher(Belief, f'/{each}/belief', 10) for each in ROBOTS}
        sequences = itertools.count(1)

        def publish():
            belief = Belief(subject='sign', labels=['a', 'b'], log_likelihood=[-9.0, 0.0])
            belief.header.stamp, belief.sequence = node.get_clock().now().to_msg(), next(sequences)
            for belief.robot, publisher in publishers.items():
                publisher.publish(belief)

        node.create_timer(0.1, publish)
        spin_until(
            executor, lambda: any(x.subject == 'sign' and x.choice == 'b' for x in decisions)
        )
        count = len(seen)
        spin_until(executor, lambda: len(seen) > count + 10)
        assert len({each.sequence for each in seen}) == len(seen)
        where = ('--robot', 'r1', '--swarm-file', yard.file, *PATIENT)
        audit = run_swarm('log', 'read', 'audit', *where)[1]
        assert audit.count('publish_beliefs:sign') == 1

        # `top` listens only for a few seconds, and discovery may take longer.
        wait_until(lambda: top_shows(yard, *ROBOTS, 'sign'))


def test_a_latched_button_at_a_station_stops_until_it_is_released(yard):
    def release():
        run_swarm('stop', '--release', '--robot', 'r1', '--swarm-file', yard.file, *PATIENT)

    with yard.station(OPERATOR), user_node() as (node, executor):
        states = []
        node.create_subscription(StopState, '/r2/stop_state', states.append, latched_qos(1))
        button = node.create_publisher(Bool, '/r1/stop_button', latched_qos(1))
        button.publish(Bool(data=True))
        spin_until(executor, lambda: states and states[-1].stops)

        def stopped_again():
            before = set(states[-1].stops)
            release()
            spin_until(executor, lambda: not before & set(states[-1].stops))
            end = time.monotonic() + 1.0
            spin_until(executor, lambda: time.monotonic() > end)
            return states[-1].held

        # The robot receives the press twice, which could explain one new stop.
        assert stopped_again() and stopped_again()
        button.publish(Bool(data=False))
        spin_until(executor, lambda: not stopped_again())


@pytest.mark.soak
def test_station_reports_a_killed_robot_as_unreachable_until_it_restarts(yard):
    async def fail_over() -> None:
        async with SwarmClient.connect(['r1', 'r2']) as client:
            yard.robots.kill(['r1'])
            while (await client.put('after', 'kill')).status is not Status.DECIDED:
                pass

    with yard.station(OPERATOR) as station:
        asyncio.run(asyncio.wait_for(fail_over(), 2 * WAIT_S))
        station.wait_for_output('not heard: r1')
        code, out, _ = run_swarm('stop', '--timeout', '2')
        assert code == 1 and 'r1               NOT HEARD' in out
        yard.robots.start('r1')
        assert 'after' in run_swarm('kv', 'list', '--robot', 'r1', '--timeout', str(WAIT_S))[1]


def test_a_shared_link_needs_no_station(tmp_path):
    (tmp_path / 'swarm.yaml').write_text(FILE.replace('private', 'shared'))
    code, _, errors = run_swarm('station', str(tmp_path / 'swarm.yaml'))
    assert code == 2 and 'needs no station' in errors
