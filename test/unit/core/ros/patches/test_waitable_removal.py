"""An action or a QoS event handler can leave the executor while it has a queued event."""

from __future__ import annotations

from pathlib import Path
import subprocess
import sys

import pytest
from swarm_testing.patience import WAIT_S

pytestmark = pytest.mark.usefixtures('ros_environment')

# Within one process, the middleware queues an event at once, so it is behind the removal.
PROGRAM = """
import time
from rclpy.action import ActionClient, ActionServer, GoalResponse
from rclpy.event_handler import PublisherEventCallbacks
from rclpy.node import Node
from std_msgs.msg import Empty
from swarm_consensus.action import Decide
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.ros.context import make_context, make_executor

context = make_context()
executor, calls = make_executor(context), []
node, peer = Node('node', context=context), Node('peer', context=context)

def spin(turns=20):
    for _ in range(turns):
        executor.spin_once(timeout_sec=0.001)

def reject(goal):
    calls.append(goal)
    return GoalResponse.REJECT

server = ActionServer(node, Decide, 'decide', print, goal_callback=reject)
client = ActionClient(peer, Decide, 'decide')
client.wait_for_server()
events = PublisherEventCallbacks(matched=calls.append)
publisher = node.create_publisher(Empty, 'topic', 1, event_callbacks=events)
executor.add_node(node)
spin()

node.destroy_publisher(publisher)
peer.create_subscription(Empty, 'topic', print, 1)
spin()
executor.remove_node(node)
client.send_goal_async(Decide.Goal())
spin()
assert not calls

# A node also works again if it returns during any step of its removal.
for turns in range(4):
    executor.add_node(node)
    spin()
    executor.remove_node(node)
    spin(turns)
    executor.add_node(node)
    spin()
    calls.clear()
    client.send_goal_async(Decide.Goal())
    while not calls:
        spin()

# The action leaves the graph, and the executor then has nothing to do.
server.destroy()
while client.server_is_ready():
    spin()
spin()
before_s = time.monotonic()
for _ in range(5):
    executor.spin_once(timeout_sec=0.02)
assert time.monotonic() - before_s > 0.05
executor.shutdown()
client.destroy()
peer.destroy_node()
destroy_last_node(node)
context.shutdown()
"""
CRASHING_TEST = """
import resource, signal
from swarm_consensus.core.ros.context import make_context, make_executor

def test_crash():
    executor = make_executor(make_context())
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    signal.raise_signal(signal.SIGSEGV)
"""


def run_python(*arguments: str | Path) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=WAIT_S, check=False)


def test_waitables_leave_and_return_despite_queued_events() -> None:
    run = run_python('-c', PROGRAM)
    assert run.returncode == 0, run.stderr


@pytest.mark.slow
def test_crash_of_a_pytest_worker_leaves_its_stack_in_the_log(tmp_path: Path) -> None:
    """The executor must not point faulthandler at stderr, which pytest has captured."""
    file = tmp_path / 'test_crash.py'
    file.write_text(CRASHING_TEST)
    run = run_python('-m', 'pytest', '--disable-plugin-autoload', '-p', 'xdist.plugin', '-n1', file)
    assert 'crashed while running' in run.stdout, run.stdout
    assert 'line 8 in test_crash' in run.stderr
