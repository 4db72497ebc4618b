"""A short run of the demo, with real training, processes and a kill."""

from __future__ import annotations

from pathlib import Path
import urllib.error
import urllib.request

from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.processes import ProcessGroup
from swarm_testing.readme import readme_command, recipe


def test_short_demo_exits_successfully_and_writes_a_plot(
    processes: ProcessGroup, tmp_path: Path
) -> None:
    """The demo kills and restarts its leader, ends with equal logs and a plot, and exits with 0."""
    output = tmp_path / 'demo'
    demo = processes.start(
        [
            *recipe(readme_command('make demo')),
            '--robots', '3', '--signs', '8', '--pace', '0.05', '--hold', '0.2',
            '--output', str(output),
        ],
        name='demo',
    )  # fmt: skip
    # Each step gets its own timeout, because the whole demo takes minutes on a busy machine.
    for said in (
        'trained in',
        'ready after',
        'the leader, is killed with -9',
        'takes part again',
        'DECIDED',
        'all lenses are covered',
        'UNDECIDED on all robots',
        'all 3 robots hold the same log',
    ):
        demo.wait_for_output(said)
    assert demo.wait() == 0
    assert (output / 'demo.png').stat().st_size > 10_000


def test_demo_serves_the_dashboard_and_ctrl_c_leaves_no_process(
    processes: ProcessGroup, tmp_path: Path
) -> None:
    output = tmp_path / 'demo'
    demo = processes.start(
        [*recipe(readme_command('make demo') + readme_command('DASHBOARD=1')), '--robots', '3',
         '--signs', '100000', '--output', str(output)],
        name='demo',
    )  # fmt: skip
    address = demo.wait_for_output('dashboard: ').split()[1].partition('#')[0]
    demo.wait_for_output('trained in')
    demo.wait_for_output('ready after')
    _wait_until_shown(address, 'sign/sign_')
    children = _descendants(demo.pid)
    assert len(children) >= 7
    assert demo.interrupt() != 0
    left = [pid for pid in children if _is_alive(pid)]
    assert not left


def _wait_until_shown(address: str, text: str) -> None:
    """Wait until the dashboard serves a state of the swarm that contains the text."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def picture() -> str:
        try:
            with opener.open(f'{address}api/decisions', timeout=WAIT_S) as response:
                return response.read().decode()
        except urllib.error.URLError as error:
            return f'the dashboard is not serving yet: {error}'

    wait_until(picture, lambda shown: text in shown)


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
