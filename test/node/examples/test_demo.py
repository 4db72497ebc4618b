"""A short run of the demo, with real training, processes and a kill."""

from __future__ import annotations

from pathlib import Path
import sys

from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup

# Training is CPU-bound, so it gets a longer timeout.
TRAINING_S = 4 * WAIT_S


def test_short_demo_exits_successfully_and_writes_a_plot(
    processes: ProcessGroup, tmp_path: Path
) -> None:
    """The demo kills and restarts its leader, ends with equal logs and a plot, and exits with 0."""
    output = tmp_path / 'demo'
    demo = processes.start(
        [
            sys.executable, '-m', 'swarm_consensus.cli.main', 'demo',
            '--robots', '3', '--signs', '8', '--pace', '0.05', '--output', str(output),
        ],
        name='demo',
    )  # fmt: skip
    demo.wait_for_output('trained in', TRAINING_S)
    # Each step gets its own timeout, because the whole demo takes minutes on a busy machine.
    for said in (
        'ready after',
        'the leader, is killed with -9',
        'takes part again',
        'all 3 robots hold the same log',
    ):
        demo.wait_for_output(said)
    assert demo.wait() == 0
    assert (output / 'demo.png').stat().st_size > 10_000


def test_interrupted_demo_leaves_no_process(processes: ProcessGroup, tmp_path: Path) -> None:
    """Ctrl-C during the demo stops every robot."""
    output = tmp_path / 'demo'
    demo = processes.start(
        [sys.executable, '-m', 'swarm_consensus.cli.main', 'demo', '--robots', '3',
         '--output', str(output)],
        name='demo',
    )  # fmt: skip
    demo.wait_for_output('trained in', TRAINING_S)
    demo.wait_for_output('ready after')
    children = _descendants(demo.pid)
    assert len(children) >= 6
    assert demo.interrupt() != 0
    left = [pid for pid in children if _is_alive(pid)]
    assert not left


def _descendants(pid: int) -> list[int]:
    """Return the IDs of all descendants of a process, from /proc."""
    found: list[int] = []
    for path in Path(f'/proc/{pid}/task').glob('*/children'):
        try:
            children = path.read_text().split()
        except (FileNotFoundError, ProcessLookupError):
            # The thread exited during the scan.
            continue
        for child in children:
            found += [int(child), *_descendants(int(child))]
    return found


def _is_alive(pid: int) -> bool:
    try:
        state = Path(f'/proc/{pid}/stat').read_text().rpartition(')')[2].split()[0]
    except (FileNotFoundError, ProcessLookupError):
        return False
    return state != 'Z'
