"""Each patch that a distribution needs takes effect there; `make test-jazzy` runs this too."""

import json
import os
from pathlib import Path
import sys

from swarm_consensus.core.ros.patches.catalog import OFF_VARIABLE, PATCHES

# Prints the versions that a node has loaded, and whether it shows the effect of each patch.
PROGRAM = """
from swarm_consensus.core.ros.node.consensus_node import ConsensusNode
import json, os, pathlib, re, std_msgs.msg
from rclpy.impl.implementation_singleton import rclpy_implementation as native
from rclpy.parameter import Parameter
from rosgraph_msgs.msg import Clock
from swarm_consensus.cli._support.version import version_lines
from swarm_consensus.core.ros.sockets.udp_sockets import dscp_of, udp_sockets
from swarm_consensus.core.ros.patches import node_internals, packet_marks, parking
from swarm_consensus.core.ros.context import init_ros, make_executor
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.core.radio.wire.frame import TrafficClass

init_ros(is_node=True)
node = ConsensusNode()
executor = make_executor()
helpers = [type(each) for each in executor.get_nodes()]
active = {
    'lazy-interfaces': '__getattr__' in vars(std_msgs.msg),
    'write-retries': hasattr(native.Publisher.publish_raw, '__wrapped__'),
    'coroutine-parking': isinstance(executor, parking._Parking),
    'early-responses': isinstance(executor, parking._EarlyResponses),
    'placeholder-nodes': helpers.count(parking._PlaceholderNode) == 2,
    'waitable-removal': parking.WaitableKeeper in helpers,
}

times, negative = [], Clock()
negative.clock.sec = -1
node.create_subscription(Clock, 'clock', times.append, 1).callback(negative)
active['clock-range'] = not times

node.declare_parameter('words', Parameter.Type.STRING_ARRAY)
node_internals.set_empty_list(node, 'words', Parameter.Type.STRING_ARRAY)
active['empty-lists'] = node.get_parameter_or('words').value == []

bare = node_internals.NodeWithoutParameterEvents('bare')
active['no-parameter-events'] = '/parameter_events' not in [x.topic_name for x in bare.publishers]

polled = node_internals.HiddenSubscription(bare, std_msgs.msg.Empty, 'polled', latched_qos(1))
bare.create_publisher(std_msgs.msg.Empty, 'polled', latched_qos(1)).publish(std_msgs.msg.Empty())
active['hidden-subscription'] = '/polled' not in [x.topic_name for x in bare.subscriptions]
while active['hidden-subscription'] and polled.take_message() is None:
    os.sched_yield()

class Publisher:
    def publish_raw(self, _frame):
        active['packet-marks'] = any(dscp_of(each) for each, _ in udp_sockets())

marks = packet_marks.link_marks('a', ['a', 'b'], is_enabled=True, is_reliable=False)
traffic_class = next(iter(marks), TrafficClass.BULK)
packet_marks.DdsMarker(marks).publish_function(Publisher())(bytes([traffic_class]) * 64)

(fast_dds,) = set(re.findall(r'libfast(?:dds|rtps)', pathlib.Path('/proc/self/maps').read_text()))
print(json.dumps([list(version_lines()), fast_dds, active]), flush=True)
os._exit(0)
"""
# The major version of rclpy, the library of Fast DDS, and the patches that are not needed.
DISTRIBUTIONS = {
    'jazzy': (7, 'libfastrtps', {'early-responses', 'placeholder-nodes', 'waitable-removal'}),
    'kilted': (9, 'libfastdds', set()),
}
# These files of test/unit/core fail without the patch, and `make test-jazzy` runs them.
SHOWN_ELSEWHERE = {
    'action-client': 'patches/test_action_client.py',
    'listener-removal': 'patches/test_participant.py',
    'loopback-sockets': 'processes/test_loopback.py',
    'machine-id': 'patches/test_native_checks.py',
    'polling-sleep': 'patches/test_polling_future.py',
    'receive-buffers': 'patches/test_receive_buffers.py',
}
# The first changes only glibc. The wheels have no launch for the second.
INDEPENDENT_OF_THE_WHEELS = {'image-buffers', 'launch-commands'}


def inspect_node(processes):
    process = processes.start([sys.executable, '-c', PROGRAM])
    assert process.wait() == 0, process.output
    return json.loads(process.output.splitlines()[-1])


def test_node_runs_the_chosen_distribution_with_every_patch_that_it_needs(processes):
    versions, fast_dds, active = inspect_node(processes)
    (line,) = (each for each in versions if each.startswith('ROS distribution: '))
    # `make` names the distribution that it has set up.
    chosen = os.environ.get('SWARM_CONSENSUS_ROS') or line.split()[2]
    rclpy_major, library, not_needed = DISTRIBUTIONS[chosen]
    assert f'{chosen} (rclpy {rclpy_major}.' in line
    assert fast_dds == library
    assert {name for name, is_active in active.items() if not is_active} == not_needed

    assert {*active, *SHOWN_ELSEWHERE, *INDEPENDENT_OF_THE_WHEELS} == {x.name for x in PATCHES}
    for file in SHOWN_ELSEWHERE.values():
        assert (Path(__file__).parents[1] / file).is_file()


def test_no_effect_shows_with_the_patches_off(processes):
    processes.environment[OFF_VARIABLE] = 'all'
    *_, active = inspect_node(processes)
    assert [name for name, is_active in active.items() if is_active] == []
