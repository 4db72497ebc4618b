"""
Idle CPU and memory use of both nodes of a robot, in a swarm of five, and the time to start.

Every robot runs consensus_node and inference_node, with a stable leader and no sensor input. CPU
time is read from the kernel over a fixed period. Memory is reported as resident size and its
private part. A bare rclpy node runs beside them, with the same middleware settings,
and so do three idle etcd members, if etcd is installed.
"""

from __future__ import annotations

from contextlib import ExitStack
import os
from pathlib import Path
import select
import signal
import subprocess
import sys
import threading
import time
from typing import Any

from bench import etcd_cluster
from bench.decision import LABELS, Probe
from bench.rows import median_rows, percentile, row
from bench.swarm_processes import Robots, loopback
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.members.leader.round_trips import SURVEY_NS
from swarm_consensus.core.ros.processes.system_calls import pidfd_open

ROBOTS = 5
# A slow startup can make the leader measure round-trip times. Wait until that has ended.
SETTLE_S = 5.0 + SURVEY_NS / SECOND
SPAN_S = 20.0
CPU_GOAL_PERCENT = 4.0
# Goal for the resident size of consensus_node, as a multiple of a bare rclpy node's.
MEMORY_GOAL = 1.25
# Goal for the CPU time of consensus_node, as a multiple of an etcd member's.
ETCD_GOAL = 0.8
STARTS = 3
START_TIMEOUT_S = 30.0
# After this time, `ros2 launch` escalates SIGINT to SIGTERM.
EXIT_GOAL_S = 5.0
BARE = 'a bare rclpy node'


def rows(rounds: int = 3) -> list[dict[str, Any]]:
    """Measure and return the rows."""
    return median_rows(lambda _: _idle_rows(), rounds) + _start_rows()


def _idle_rows() -> list[dict[str, Any]]:
    import rclpy

    parameters = {'subjects': '[sign]', 'subject.sign.labels': '[' + ','.join(LABELS) + ']'}
    with loopback(robots=ROBOTS) as folder:
        model = _save_model(folder / 'model.onnx')
        with Robots(ROBOTS, parameters) as swarm, ExitStack() as stack:
            members: list[int] = []
            if not etcd_cluster.missing():
                members = stack.enter_context(etcd_cluster.EtcdCluster(folder)).pids
            seers = [_start_inference(swarm, name, model) for name in swarm.names]
            bare = swarm.start('bench.bare_node', ['--ros-args', '--log-level', 'warn']).pid
            rclpy.init()
            try:
                probe = Probe(swarm.names)
                try:
                    probe.wait_until_ready()
                    # Otherwise the end of their startup would count as idle load.
                    probe.wait_for_believers()
                finally:
                    probe.close()
            finally:
                rclpy.try_shutdown()
            time.sleep(SETTLE_S)
            robots = [list(pair) for pair in zip(swarm.pids[:ROBOTS], seers, strict=True)]
            before = [[cpu_seconds(pid) for pid in pids] for pids in robots]
            etcd_s = -sum(map(cpu_seconds, members))
            began = time.monotonic()
            time.sleep(SPAN_S)
            span = time.monotonic() - began
            etcd_s += sum(map(cpu_seconds, members))
            after = [[cpu_seconds(pid) for pid in pids] for pids in robots]
            memory = [[memory_mb(pid) for pid in pids] for pids in robots]
            bare_mb, _ = memory_mb(bare)
            exit_s = _seconds_to_exit(seers[0])
    shares = [
        [(b - a) / span * 100 for a, b in zip(first, last, strict=True)]
        for first, last in zip(before, after, strict=True)
    ]
    both = [sum(pair) for pair in shares]
    name = f'idle robot of {ROBOTS}'
    result = [
        row(f'{name}, CPU of both nodes, median', percentile(both, 50), '% of a core',
            goal=CPU_GOAL_PERCENT),
        row(f'{name}, CPU of both nodes, worst', max(both), '% of a core', goal=CPU_GOAL_PERCENT),
        row(f'{name}, exit of inference_node after SIGINT', exit_s, 's', goal=EXIT_GOAL_S),
    ]  # fmt: skip
    for index, node in enumerate(('consensus_node', 'inference_node')):
        cpu = percentile([pair[index] for pair in shares], 50)
        resident = percentile([pair[index][0] for pair in memory], 50)
        private = percentile([pair[index][1] for pair in memory], 50)
        goal = MEMORY_GOAL * bare_mb if node == 'consensus_node' else None
        result += [
            row(f'{name}, CPU of {node}', cpu, '% of a core'),
            row(f'{name}, resident size of {node}', resident, 'MB', goal=goal, peer=BARE,
                peer_value=bare_mb),
            row(f'{name}, private memory of {node}', private, 'MB'),
        ]  # fmt: skip
    if members:
        ours = sum(pair[0] for pair in shares) / ROBOTS
        etcd = etcd_s / len(members) / span * 100
        result.append(
            row(f'{name}, mean CPU of consensus_node', ours, '% of a core', goal=ETCD_GOAL * etcd,
                peer='an etcd member', peer_value=etcd)
        )  # fmt: skip
    return result


def _seconds_to_exit(pid: int) -> float:
    """Interrupt a child process, and return the time until it exits or the wait times out."""
    exited = pidfd_open(pid)
    try:
        began = time.monotonic()
        os.kill(pid, signal.SIGINT)
        select.select([exited], [], [], START_TIMEOUT_S)
        return time.monotonic() - began
    finally:
        os.close(exited)


def _start_rows() -> list[dict[str, Any]]:
    """Time a robot that is a swarm of one, until it leads; this includes an election timeout."""
    robot = [
        'swarm_consensus.core.ros.node.consensus_node', '--ros-args', '-r', '__ns:=/robot_1',
        '-p', 'swarm:=bench', '-p', 'robot:=robot_1', '-p', 'robots:=[robot_1]',
        '-p', 'name_probe:=0.0',
    ]  # fmt: skip
    ours, bare = [], []
    for _ in range(STARTS):
        with loopback(robots=1):
            ours.append(_seconds_until('in contact with a quorum', robot))
            bare.append(_seconds_until('ready', ['bench.bare_node']))
    name = 'start of consensus_node until it is ready'
    return [row(name, percentile(ours, 50), 's', peer=BARE, peer_value=percentile(bare, 50))]


def _seconds_until(text: str, arguments: list[str]) -> float:
    """Run a module until it prints `text`, and return how long that took."""
    began = time.monotonic()
    with subprocess.Popen(
        [sys.executable, '-m', *arguments],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as process:
        assert process.stdout is not None
        timeout = threading.Timer(START_TIMEOUT_S, process.kill)
        timeout.start()
        printed = any(text in line for line in process.stdout)
        elapsed = time.monotonic() - began
        process.send_signal(signal.SIGINT)
        process.communicate()
        timeout.cancel()
    if not printed:
        raise RuntimeError(f'{arguments[0]} ended or timed out before it printed "{text}"')
    return elapsed


def _start_inference(swarm: Robots, robot: str, model: Path) -> int:
    arguments = [
        '--ros-args', '-r', f'__ns:=/{robot}', '--log-level', 'error',
        '-p', 'subject:=sign', '-p', f'model:={model}', '-p', 'input:=tensor',
        '-p', 'labels:=[' + ','.join(LABELS) + ']', '-p', 'input_timeout:=0.0',
    ]  # fmt: skip
    return swarm.start('swarm_consensus.inference.node.inference_node', arguments).pid


def _save_model(path: Path) -> Path:
    """Write a one-layer model, since idle cost should not depend on the model."""
    import numpy as np
    from onnx import TensorProto, helper, numpy_helper, save

    weights = np.random.default_rng(0).normal(size=(64, len(LABELS))).astype(np.float32)
    graph = helper.make_graph(
        [helper.make_node('MatMul', ['x', 'w'], ['y'])],
        'layer',
        [helper.make_tensor_value_info('x', TensorProto.FLOAT, [1, 64])],
        [helper.make_tensor_value_info('y', TensorProto.FLOAT, [1, len(LABELS)])],
        [numpy_helper.from_array(weights, 'w')],
    )
    save(
        helper.make_model(graph, opset_imports=[helper.make_opsetid('', 17)], ir_version=9),
        str(path),
    )
    return path


def cpu_seconds(pid: int) -> float:
    """Return the user and system CPU time of all threads of a process."""
    fields = Path(f'/proc/{pid}/stat').read_text().rpartition(')')[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf('SC_CLK_TCK')


def memory_mb(pid: int) -> tuple[float, float]:
    """Return the resident and private memory of a process in MB."""
    sizes: dict[str, int] = {}
    for line in Path(f'/proc/{pid}/smaps_rollup').read_text().splitlines()[1:]:
        name, _, value = line.partition(':')
        sizes[name] = int(value.split()[0])
    private = sizes['Private_Clean'] + sizes['Private_Dirty']
    return sizes['Rss'] * 1024 / 1e6, private * 1024 / 1e6
