"""
The programs of test_stranger.py. Each is an ordinary user of the client or of rclpy.

    python -m swarm_testing.visitors owner|stranger|witness

The owner stores the secrets. The stranger tries each kind of read and change, round after round.
The witness is a node with the defaults of ROS: a stranger who finds it has searched its host.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
import itertools
import signal
import sys
from typing import Any

from swarm_testing.patience import WAIT_S

ROBOT = 'robot_1'
SUBJECT, STREAM, KEY = 'sign', 'diary', 'door'
# The stranger's files and requests contain none of these, so they can only come from the swarm.
SECRETS = {
    'value': 'value_q7Zk2Xw9Rb4T',
    'shared value': 'shared_m3Hv8Jd5Yc1N',
    'label': 'label_f6Lp0Gs7Ue2W',
    'task': 'task_x9Cn4Ka1Vi8D',
    'memory': 'memory_t2Bo5Ey3Mz6Q',
    'record': 'record_h8Sj1Fr0Aw7P',
}
ATTEMPT_S = 0.5

# Each takes a `SwarmClient`, and returns a future whose result is true if the robot has served it.
Attempt = Callable[[Any], Any]
READS: dict[str, Attempt] = {
    'status': lambda swarm: swarm.status(timeout=ATTEMPT_S),
    'value': lambda swarm: swarm.get(KEY),
    'shared value': lambda swarm: swarm.shared.get(KEY),
    'label': lambda swarm: swarm.read(SUBJECT),
    'task': lambda swarm: swarm.tasks.list(),
    'memory': lambda swarm: swarm.memory.recall(kinds=['note']),
    'record': lambda swarm: swarm.log.read(STREAM),
}
CHANGES: dict[str, Attempt] = {
    'put': lambda swarm: swarm.put('forged', 'x'),
    'put shared': lambda swarm: swarm.shared.put('forged', 'x'),
    'propose': lambda swarm: swarm.propose('mode', 'forged'),
    'add task': lambda swarm: swarm.tasks.add('forged', 1.0, 1.0, request_id='forged'),
    'remember': lambda swarm: swarm.memory.remember('x', kind='forged'),
    'append': lambda swarm: swarm.log.append(STREAM, b'forged'),
    'release': lambda swarm: swarm.fleet.release(all=True),
    'change members': lambda swarm: swarm.change_membership([ROBOT, 'robot_2']),
}


async def _own() -> None:
    """At one SIGUSR1, store the secrets and stop the robots. At the next, print the state."""
    from swarm_consensus.client import SwarmClient

    asked = asyncio.Semaphore(0)
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, asked.release)
    async with SwarmClient.connect(ROBOT, timeout=WAIT_S) as swarm:
        print('connected', flush=True)
        await asked.acquire()
        # In turn: a batch of several requests may be cut into packets in the middle of a secret.
        assert await swarm.put(KEY, SECRETS['value'], timeout=WAIT_S)
        assert await swarm.shared.put(KEY, SECRETS['shared value'], timeout=WAIT_S)
        assert await swarm.propose(SUBJECT, SECRETS['label'], timeout=WAIT_S)
        assert await swarm.tasks.add(SECRETS['task'], 1.0, 1.0, timeout=WAIT_S)
        assert await swarm.memory.remember(SECRETS['memory'], timeout=WAIT_S)
        assert await swarm.log.append(STREAM, SECRETS['record'].encode(), timeout=WAIT_S)
        while not (await swarm.fleet.stop(timeout=ATTEMPT_S)).stops:
            pass
        print('stored', flush=True)
        await asked.acquire()
        state = await asyncio.gather(
            swarm.range(timeout=WAIT_S),
            swarm.shared.list(timeout=WAIT_S),
            swarm.read('mode', timeout=WAIT_S),
            swarm.tasks.list(timeout=WAIT_S),
            swarm.memory.recall(timeout=WAIT_S),
            swarm.log.read(STREAM, timeout=WAIT_S),
        )
        assert all(state), state
        print('state:', state, flush=True)
        print('stops:', len((await swarm.fleet.motion(timeout=ATTEMPT_S)).stops), flush=True)


def _intrude() -> None:
    """Print each node that is found, each request that is served, and the end of each round."""
    import rclpy
    from rclpy.signals import SignalHandlerOptions

    from swarm_consensus.client import RobotNotFoundError, SwarmClient
    from swarm_consensus.core.ros.context import init_ros, make_executor

    init_ros(args=[], signal_handler_options=SignalHandlerOptions.NO)
    node = rclpy.create_node('stranger')
    executor = make_executor()
    executor.add_node(node)
    swarm = SwarmClient(node, robot=ROBOT, discovery_timeout=ATTEMPT_S)
    for number in itertools.count(1):
        futures = {kind: attempt(swarm) for kind, attempt in (READS | CHANGES).items()}
        for kind, future in futures.items():
            while not future.done():
                executor.spin_once(ATTEMPT_S)
            with suppress(RobotNotFoundError, TimeoutError):
                if result := future.result():
                    print(f'served {kind}: {result!r}', flush=True)
        for name in node.get_node_names():
            print('found', name, flush=True)
        print(f'round {number}.', flush=True)


def _witness() -> None:
    import rclpy
    from rclpy.executors import ExternalShutdownException

    rclpy.init(args=[])
    with suppress(ExternalShutdownException):
        rclpy.spin(rclpy.create_node('witness'))


if __name__ == '__main__':
    {'owner': lambda: asyncio.run(_own()), 'stranger': _intrude, 'witness': _witness}[sys.argv[1]]()
