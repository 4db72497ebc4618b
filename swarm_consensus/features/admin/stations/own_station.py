"""Gives a command a station: the running one, or its own for as long as it runs."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager
import select
import signal
import sys
import threading

from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.ros.processes.child_process import ChildProcess
from swarm_consensus.core.ros.processes.domains import graph_domain, link_domain, reserve_domain_id
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.ros.processes.run_directory import run_directory
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.admin.stations.identity import station_identity
from swarm_consensus.features.admin.stations.registry import running_station
from swarm_consensus.features.admin.stations.station_spec import compose_station

# Time for a station to end its sessions and leave the link; it is killed after that.
END_S = 1.0
_LOG_FORMAT = {
    'RCUTILS_LOGGING_USE_STDOUT': '0',
    'RCUTILS_COLORIZED_OUTPUT': '0',
    'RCUTILS_CONSOLE_OUTPUT_FORMAT': '{severity} {message}',
}


@contextmanager
def station_domain(swarm: Swarm, name: str) -> Iterator[tuple[int, Callable[[], bool]]]:
    """
    Yield the domain of a station's graph, and a function that returns whether it has started.

    A new station starts in the background, and the function waits for that. Its warnings go to
    stderr. It is killed if this process is, or this thread ends.

    :param name: name of the key to use; '' for any.
    :raises ValueError: no station can start; the message says why.
    """
    link = link_domain(swarm.network)
    running = running_station(swarm, link)
    if running is not None and name in ('', running.name):
        yield running.domain_id, lambda: True
        return
    name, _ = station_identity(swarm, name)
    taken = graph_domain(swarm.network), link
    with reserve_domain_id(avoid=taken) as domain, run_directory() as folder:
        spec = compose_station(swarm, domain, name, exclusive=True)
        (command,) = node_commands([spec], folder, environment=_LOG_FORMAT)
        station = ChildProcess(command)
        started: Future[bool] = Future()
        printer = threading.Thread(target=_print_output, args=(station, started), daemon=True)
        printer.start()
        try:
            yield domain, started.result
        finally:
            station.signal(signal.SIGINT)
            printer.join(END_S)
            station.signal(signal.SIGKILL)
            printer.join()
            while station.exit_code() is None:
                select.select([station.pidfd], (), (), END_S)
            station.release()


def _print_output(station: ChildProcess, started: Future[bool]) -> None:
    """Print the warnings of a station. Its first other message says that it is active."""
    ended = False
    while not ended:
        select.select([station.output], (), ())
        lines, ended = station.read_lines()
        for line in lines:
            if not line.startswith('INFO '):
                print(f'station: {escaped(line)}', file=sys.stderr, flush=True)
            elif not started.done():
                started.set_result(True)
    if not started.done():
        started.set_result(False)
