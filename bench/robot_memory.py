"""
Memory of a whole robot under `swarm up`.

The robot is one of three. It classifies camera images with models/objects.onnx, and is measured
after it has decided on a number of objects. All descendants of `swarm up` count.

The kernel's proportional set size (PSS) divides each page of a library among all processes that map
it, which here include the other robots and this benchmark. The figure is therefore the PSS that the
kernel reports if the robot is alone on its computer: each file page counts once and in full.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
import compileall
from contextlib import contextmanager, suppress
import itertools
import mmap
import os
from pathlib import Path
import signal
import subprocess
import sys
import tempfile
import time
from typing import Any

import numpy as np

from bench.rows import percentile, row
from swarm_consensus.core.ros.processes.domains import reserve_domain_id

ROOT = Path(__file__).resolve().parents[1]
ROUNDS = 3
GOAL_MB = 148.0
OBJECTS = 20
IMAGE_PERIOD_S = 0.05
WIDTH, HEIGHT = 160, 120
WAIT_S = 90.0
FILE = f"""\
swarm: memory
robots:
- name: measured
  inference: [{{subject: thing, subject_from: frame_id, model: {ROOT / 'models/objects.onnx'}}}]
- peer_1
- peer_2
storage: {{folder: state}}
subjects:
  thing: {{labels: [crate, barrel, ball, cone], quorum: 1, confidence: 0.0, revise: never}}
"""
SEPARATE, SHARED = 'separate processes', 'one process'
# Bits of an entry of /proc/<pid>/pagemap: the page is resident, and belongs to a file.
_RESIDENT_FILE_PAGE = np.uint64(1 << 63 | 1 << 61)


def rows(rounds: int = ROUNDS) -> list[dict[str, Any]]:
    """Measure and return the rows."""
    with tempfile.TemporaryDirectory(prefix='swarm_bench_') as name:
        folder = Path(name)
        variants = {SEPARATE: FILE, SHARED: FILE + 'processes: {shared: true}\n'}
        # An installed release has bytecode; compiling at the start would add to its memory.
        compileall.compile_dir(ROOT / 'swarm_consensus', quiet=1)
        found = [
            {key: _measure(folder / f'{key} {number}', text) for key, text in variants.items()}
            for number in range(rounds)
        ]
    name = 'whole robot under swarm up, proportional set size'
    parts = (('', GOAL_MB), (', of that swarm up', None), (', beside other ROS processes', None))
    return [
        row(f'{name}, {key}{part}', percentile([x[key][index] for x in found], 50), 'MB', goal=goal)
        for key in variants
        for index, (part, goal) in enumerate(parts)
    ]


def _measure(folder: Path, text: str) -> tuple[float, float, float]:
    """Return the size of the robot, the part of `swarm up` in it, and the kernel's PSS, in MB."""
    folder.mkdir()
    (folder / 'swarm.yaml').write_text(text)
    with reserve_domain_id() as domain:
        variables = {'ROS_DOMAIN_ID': str(domain), 'ROS_LOG_DIR': str(folder / 'log')}
        with _up(folder, 'peer_1,peer_2', variables), _up(folder, 'measured', variables) as pid:
            _show_objects(domain)
            processes = _family(pid)
            sizes = sizes_alone_mb(processes)
            return sum(sizes), sizes[0], sum(_rollup_mb(each)['Pss'] for each in processes)


@contextmanager
def _up(folder: Path, robots: str, variables: Mapping[str, str]) -> Iterator[int]:
    """Run `swarm up`, and show its output if the measurement fails."""
    command = [sys.executable, '-m', 'swarm_consensus.cli.main', 'up', 'swarm.yaml']
    output = folder / f'{robots}.txt'
    with output.open('w') as file:
        process = subprocess.Popen(
            [*command, '--robots', robots],
            cwd=folder,
            env={**os.environ, **variables},
            stdout=file,
            stderr=subprocess.STDOUT,
        )
    try:
        deadline = time.monotonic() + WAIT_S
        while 'ready after' not in output.read_text():
            if process.poll() is not None or time.monotonic() > deadline:
                raise RuntimeError(f'{robots} did not get ready')
            time.sleep(0.1)
        yield process.pid
    except Exception:
        print(output.read_text(), file=sys.stderr)
        raise
    finally:
        process.send_signal(signal.SIGTERM)
        process.wait()


def _show_objects(domain: int) -> None:
    """Publish three images of each object, until the robot has decided on `OBJECTS` of them."""
    import rclpy
    from rclpy.node import Node
    from sensor_msgs.msg import Image

    from swarm_consensus.core.ros.context import make_context, make_executor
    from swarm_consensus.core.ros.patches.participant import destroy_last_node
    from swarm_consensus.msg import Decision

    decided: set[str] = set()

    def note(decision: Decision) -> None:
        if decision.status == Decision.STATUS_DECIDED:
            decided.add(decision.subject)

    context = make_context(domain)
    node, executor = Node('camera', namespace='measured', context=context), make_executor(context)
    try:
        executor.add_node(node)
        node.create_subscription(Decision, 'decision', note, 100)
        camera = node.create_publisher(Image, 'image', 1)
        pixels = np.random.default_rng(0).bytes(WIDTH * HEIGHT * 3)
        image = Image(width=WIDTH, height=HEIGHT, step=WIDTH * 3, encoding='rgb8', data=pixels)
        deadline = time.monotonic() + WAIT_S
        for number in itertools.count():
            if len(decided) >= OBJECTS:
                break
            if time.monotonic() > deadline:
                raise RuntimeError(f'the robot decided on {len(decided)} of {OBJECTS} objects')
            image.header.frame_id = f'object_{number // 3}'
            image.header.stamp = node.get_clock().now().to_msg()
            camera.publish(image)
            until = time.monotonic() + IMAGE_PERIOD_S
            while (left := until - time.monotonic()) > 0:
                executor.spin_once(timeout_sec=left)
    finally:
        executor.shutdown()
        destroy_last_node(node)
        rclpy.shutdown(context=context)


def _family(pid: int) -> list[int]:
    """Return a process and its descendants."""
    children = []
    for stat in Path('/proc').glob('[0-9]*/stat'):
        with suppress(FileNotFoundError, ProcessLookupError):  # it has just exited
            if int(stat.read_text().rpartition(')')[2].split()[1]) == pid:
                children.append(int(stat.parent.name))
    return [pid, *(each for child in children for each in _family(child))]


def sizes_alone_mb(processes: list[int]) -> list[float]:
    """Return the PSS that each process would have if only these processes ran."""
    pages = [_file_pages(pid) for pid in processes]
    users = Counter(page for each in pages for page in each)
    return [
        _rollup_mb(pid)['Pss_Anon'] + sum(1 / users[page] for page in own) * mmap.PAGESIZE / 1e6
        for pid, own in zip(processes, pages, strict=True)
    ]


def _file_pages(pid: int) -> set[tuple[str, str, int]]:
    """Return the device, inode and page number of each resident page of files and shared memory."""
    found = set()
    with open(f'/proc/{pid}/pagemap', 'rb', buffering=0) as pagemap:
        for line in Path(f'/proc/{pid}/maps').read_text().splitlines():
            span, _, offset, device, inode = line.split()[:5]
            if inode != '0':
                begin, end = (int(each, 16) // mmap.PAGESIZE for each in span.split('-'))
                data = os.pread(pagemap.fileno(), 8 * (end - begin), 8 * begin)
                flags = np.frombuffer(data, np.uint64) & _RESIDENT_FILE_PAGE
                numbers = np.flatnonzero(flags == _RESIDENT_FILE_PAGE)
                first = int(offset, 16) // mmap.PAGESIZE
                found |= {(device, inode, first + int(each)) for each in numbers}
    return found


def _rollup_mb(pid: int) -> dict[str, float]:
    lines = Path(f'/proc/{pid}/smaps_rollup').read_text().splitlines()[1:]
    return {line.partition(':')[0]: int(line.split()[1]) * 1024 / 1e6 for line in lines}


if __name__ == '__main__':
    for each in rows(rounds=1):
        print(f'{each["value"]:7.1f} {each["unit"]:2} {each["name"]}')
