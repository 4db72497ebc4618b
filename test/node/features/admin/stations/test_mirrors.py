"""The mirrors on a real ROS graph, with the station's runtime replaced by the test."""

from __future__ import annotations

from collections.abc import Callable, Iterator
import time
from typing import Any

import pytest
from rclpy.node import Node
from rclpy.serialization import deserialize_message, serialize_message
from std_msgs.msg import Bool
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.action import RunMission
from swarm_consensus.client import Status, SwarmClient, TopicRefusedError
from swarm_consensus.core.client.discovery import discovered_namespaces
from swarm_consensus.core.ros.context import make_context, make_executor
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.ros.qos import latched_qos, reliable_qos
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.admin.stations.endpoints import (
    LIVE_ONLY,
    WITH_HISTORY,
    mirrored_endpoints,
)
from swarm_consensus.features.admin.stations.inputs import (
    MESSAGES,
    MESSAGES_MAX,
    STATE,
    pack_input,
    unpack_input,
)
from swarm_consensus.features.admin.stations.messages import (
    CallEnded,
    CallStatus,
    ItemArrived,
    OpenCall,
    RobotHeard,
    RobotLost,
)
from swarm_consensus.features.admin.stations.node.mirrors import RobotMirrors
from swarm_consensus.features.admin.stations.node.report import StationReport
from swarm_consensus.msg import Decision, SwarmStatus
from swarm_consensus.srv import Propose

FILE = """
swarm: yard
robots: [r1, r2]
network: {link: private}
consensus: {membership: open}
subjects: {mode: {labels: [a, b]}}
"""
LACKS = 'otto lacks the right `x`'


class Bench:
    """A station that hears r1, and a user's node on its graph."""

    def __init__(self) -> None:
        self.context = make_context()
        self.executor = make_executor(self.context)
        self.nodes: list[Node] = []
        station, self.user = self.node('station_node'), self.node('user')
        swarm = parse_swarm(FILE, 'swarm.yaml')
        self.keys = {n: x.key for n, x in mirrored_endpoints(swarm, swarm.robots[0]).items()}
        self.open: dict[int, OpenCall] = {}
        self.report = StationReport(station, 'yard', 'otto', tuple)
        self.mirrors = RobotMirrors(
            station, swarm, self.put, self.report.warn, listed_max=0, settle_s=0.0
        )
        self.hear()

    def node(self, name: str, namespace: str = '/') -> Node:
        node = Node(name, namespace=namespace, context=self.context, start_parameter_services=False)
        self.executor.add_node(node)
        self.nodes.append(node)
        return node

    def put(self, given: Any) -> None:
        if isinstance(given, OpenCall):
            self.open[given.call] = given
        else:
            del self.open[given.call]

    def until(self, condition: Callable[[], Any]) -> Any:
        def update(_: float) -> None:
            self.mirrors.update()
            self.report.update(self.mirrors)
            for _ in range(5):
                self.executor.spin_once(timeout_sec=0.002)

        return wait_until(condition, pause=update)

    def settle(self) -> None:
        end = time.monotonic() + 0.2
        self.until(lambda: time.monotonic() > end)

    def calls(self, key: str) -> list[OpenCall]:
        return [each for each in self.open.values() if self.keys[each.endpoint] == key]

    def call(self, key: str) -> OpenCall:
        return self.until(lambda: self.calls(key))[-1]

    def send(self, call: OpenCall, *items: bytes) -> None:
        for item in items:
            self.mirrors.deliver(ItemArrived(call.call, item))

    def end(self, call: OpenCall, status: CallStatus, reason: str = LACKS) -> None:
        del self.open[call.call]
        self.mirrors.deliver(CallEnded(call.call, status, reason))

    def hear(self, incarnation: int = 1) -> None:
        self.mirrors.deliver(RobotHeard('r1', incarnation))
        self.until(lambda: '/r1' in discovered_namespaces(self.user))

    def lose(self) -> None:
        for call in list(self.open.values()):
            self.end(call, CallStatus.INTERRUPTED)
        self.mirrors.deliver(RobotLost('r1', 'silence'))
        self.until(lambda: not discovered_namespaces(self.user))

    def decisions(self, node: Node, latched: bool = True) -> tuple[Any, list[int]]:
        got: list[int] = []
        qos = (latched_qos if latched else reliable_qos)(100)
        made = node.create_subscription(
            Decision, '/r1/decision', lambda message: got.append(message.revision), qos
        )
        return made, got

    def close(self) -> None:
        self.mirrors.destroy()
        self.executor.shutdown()
        for node in self.nodes:
            destroy_last_node(node)
        self.context.try_shutdown()


@pytest.fixture(scope='module')
def domain(tmp_path_factory) -> Iterator[None]:
    with shared_processes(tmp_path_factory.mktemp('mirrors')):
        yield


@pytest.fixture
def bench(domain) -> Iterator[Bench]:
    made = Bench()
    yield made
    made.close()


# Serialized once, as by a robot's publisher: the padding differs each time.
DECISIONS = [serialize_message(Decision(revision=each)) for each in range(6)]
STATUS = serialize_message(SwarmStatus(term=1))


def numbered(*revisions: int) -> list[bytes]:
    return [DECISIONS[each] for each in revisions]


def test_a_topic_is_requested_only_while_subscribed_and_has_no_stale_history(bench):
    bench.settle()
    assert not bench.open
    subscription, got = bench.decisions(bench.user)
    bench.send(bench.call('decision'), *numbered(1, 2))
    bench.until(lambda: got == [1, 2])
    bench.user.destroy_subscription(subscription)
    bench.until(lambda: not bench.open)

    _, got = bench.decisions(bench.user)
    call = bench.call('decision')
    bench.settle()
    assert call.payload == WITH_HISTORY and got == []
    bench.send(call, *numbered(2, 3))
    bench.until(lambda: got == [2, 3])


def test_mirror_has_no_duplicates_after_reconnect_and_resets_history_on_reboot(bench):
    _, got = bench.decisions(bench.user)
    bench.send(bench.call('decision'), *numbered(1, 2))
    bench.until(lambda: got == [1, 2])
    bench.lose()
    bench.hear()
    bench.send(bench.call('decision'), *numbered(1, 2, 3))
    _, late = bench.decisions(bench.node('late'))
    bench.until(lambda: 3 in got and 3 in late)
    assert got == late == [1, 2, 3]

    bench.lose()
    bench.hear(incarnation=2)
    bench.send(bench.call('decision'), *numbered(4))
    _, later = bench.decisions(bench.node('later'))
    bench.until(lambda: 4 in got and 4 in later)
    assert (got, later) == ([1, 2, 3, 4], [4])


def test_mirror_does_not_serve_cached_state_of_a_lost_robot(bench):
    early, late = [], []
    bench.user.create_subscription(SwarmStatus, '/r1/swarm_status', early.append, latched_qos(1))
    bench.send(bench.call('swarm_status'), STATUS)
    bench.until(lambda: early)
    bench.lose()
    bench.user.create_subscription(SwarmStatus, '/r1/swarm_status', late.append, latched_qos(1))
    bench.settle()
    assert not late and not bench.open
    bench.hear()
    bench.send(bench.call('swarm_status'), STATUS)
    bench.until(lambda: late)


def test_a_volatile_subscriber_gets_no_history(bench):
    _, got = bench.decisions(bench.user, latched=False)
    call = bench.call('decision')
    assert call.payload == LIVE_ONLY
    bench.send(call, *numbered(5))
    bench.until(lambda: got)
    bench.decisions(bench.node('viewer'))
    bench.until(bench.mirrors.problems)
    assert bench.calls('decision') == [call]


def test_mirror_requests_history_when_a_node_adds_a_durable_subscription(bench):
    bench.decisions(bench.user, latched=False)
    bench.call('decision')
    bench.decisions(bench.user)
    bench.until(lambda: [each.payload for each in bench.calls('decision')] == [WITH_HISTORY])


def test_a_refusal_reaches_the_client_for_services_goals_and_topics(bench):
    client = SwarmClient(bench.user, robot='r1')
    for key, start, verdict in (
        ('key_value', lambda: client.put('k', 'v'), lambda x: (x.status, x.reason)),
        ('decide/send_goal', lambda: client.decide('mode'), lambda x: (x.status, x.reason)),
        (
            'run_mission/send_goal',
            lambda: client._follow_mission(RunMission.Goal(), WAIT_S, on_progress=None),
            lambda x: (x.status, x.reason),
        ),
        ('swarm_status', client.status, None),
    ):
        asked = start()

        def refused(key=key, asked=asked) -> bool:
            for call in bench.calls(key):
                bench.end(call, CallStatus.REFUSED)
            return asked.done()

        bench.until(refused)
        if verdict is not None:
            assert verdict(asked.result()) == (Status.REFUSED, LACKS)
        else:
            with pytest.raises(TopicRefusedError, match=f'/r1/swarm_status is refused: {LACKS}'):
                asked.result()
    client.close()


@pytest.mark.parametrize('first', [CallStatus.INTERRUPTED, None])
def test_refused_retry_of_a_possibly_executed_request_returns_unknown(bench, first):
    client = SwarmClient(bench.user, robot='r1')
    asked = client.propose('mode', 'a', timeout=5.0)
    call = bench.call('propose')
    if first is not None:
        bench.end(call, first)
    repeated = bench.until(lambda: [each for each in bench.calls('propose') if each != call])
    bench.end(repeated[0], CallStatus.REFUSED)
    bench.until(asked.done)
    assert asked.result().status is Status.UNKNOWN
    client.close()


def test_pending_request_limits_open_calls_and_answers_every_retry(bench):
    client = bench.user.create_client(Propose, '/r1/propose')
    bench.until(client.service_is_ready)
    retries = [client.call_async(Propose.Request(request_id='same')) for _ in range(10)]
    # Requests arrive in order, so this one marks the end of the retries.
    client.call_async(Propose.Request(request_id='other'))
    bench.until(lambda: len(bench.calls('propose')) >= 4)
    assert [each.call for each in bench.calls('propose')] == [1, 2, 3, 4]
    for call in bench.calls('propose')[:3]:
        bench.end(call, CallStatus.REFUSED)
    bench.until(lambda: all(each.done() for each in retries))


def test_mirror_skips_local_robots_and_includes_guests(bench):
    bench.node('consensus_node', '/r1')
    bench.mirrors.deliver(RobotHeard('no namespace', 1, guest=True))
    bench.mirrors.deliver(RobotHeard('visitor', 1, guest=True))
    bench.until(lambda: discovered_namespaces(bench.user) == ['/visitor'])
    assert bench.mirrors.local == ['r1']
    publishers = bench.user.get_publishers_info_by_topic('/diagnostics')
    assert [each.node_name for each in publishers] == ['station_node']


def test_stop_button_messages_are_resent_in_order_after_a_failed_call(bench):
    button = bench.user.create_publisher(Bool, '/r1/stop_button', 1000)
    bench.until(button.get_subscription_count)
    button.publish(Bool(data=True))
    (call,) = bench.until(lambda: bench.calls('stop_button/publish'))
    assert call.urgent
    for _ in range(2 * MESSAGES_MAX):
        button.publish(Bool(data=False))
        bench.executor.spin_once(timeout_sec=0)
    bench.settle()
    del bench.open[call.call]
    bench.mirrors.deliver(CallEnded(call.call, CallStatus.INTERRUPTED, 'no answer'))
    assert bench.mirrors.problems() == ['messages on /r1/stop_button do NOT reach r1: no answer']
    (again,) = bench.until(lambda: bench.calls('stop_button/publish'))
    _, sent = unpack_input(again.payload)
    assert [deserialize_message(each, Bool).data for each in sent] == [True, False]


@pytest.mark.parametrize(
    'payload',
    [
        b'',
        MESSAGES,
        pack_input(b'?', [b'a']),
        pack_input(STATE, [b'a', b'b']),
        pack_input(MESSAGES, [b'a'] * (MESSAGES_MAX + 1)),
        pack_input(MESSAGES, [b'abc'])[:-1],
        pack_input(MESSAGES, [b'abc']) + b'x',
    ],
    ids=len,
)
def test_a_malformed_list_of_messages_is_rejected(payload):
    with pytest.raises(ValueError, match='malformed'):
        unpack_input(payload)
