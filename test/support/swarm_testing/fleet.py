"""Robots on separate hosts (namespaces.py, radio.py), with a probe on each host."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import ExitStack, contextmanager
import os
from pathlib import Path
import tempfile
from types import TracebackType
from typing import Self, TypeVar

import pytest

from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_testing import quorum_checks
from swarm_testing.environment import UNWANTED, network_variables
from swarm_testing.namespaces import Hosts, NamespacesUnavailable
from swarm_testing.polling import wait_until
from swarm_testing.probe_process import ProbeProcess
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses

# Discovery announcements are the same for up to ten robots.
ROBOTS = 6

T = TypeVar('T')


@contextmanager
def beyond_loopback(processes: ProcessGroup) -> Iterator[None]:
    """Let DDS use every interface; inside a namespace it reaches only the other hosts."""
    before = dict(os.environ)
    for name in ('CYCLONEDDS_URI', *UNWANTED):
        os.environ.pop(name, None)
    network = NetworkSettings(-1, 'subnet', (), '', 'default', 'udp', open=True)
    try:
        with tempfile.TemporaryDirectory() as folder:
            os.environ |= network_variables(network, Path(folder), ROBOTS)
            processes.environment = dict(os.environ)
            yield
    finally:
        os.environ.clear()
        os.environ.update(before)


HostsT = TypeVar('HostsT', bound=Hosts)


@contextmanager
def on_hosts(processes: ProcessGroup, hosts: HostsT) -> Iterator[HostsT]:
    """Set up hosts or skip the test if that fails; stop the test's processes on exit."""
    with beyond_loopback(processes), ExitStack() as stack:
        try:
            stack.enter_context(hosts)
        except NamespacesUnavailable as error:
            pytest.skip(f'no network namespaces here: {error}')
        # A namespace is removed only after its last process exits.
        stack.callback(processes.close)
        yield hosts


class Fleet:
    """
    Context manager that runs a robot and a probe on each host.

    :param hosts: one host per robot, with the context already entered.
    :param robots: the robot processes, not yet started.
    :param processes: process group of the robots, stopped on exit.
    """

    def __init__(self, hosts: Hosts, robots: RobotProcesses, processes: ProcessGroup) -> None:
        self.hosts = hosts
        self.names = robots.names
        self._robots = robots
        self._processes = processes
        self._probes: dict[str, ProbeProcess] = {}
        self._undo = ExitStack()

    def __enter__(self) -> Self:
        with ExitStack() as undo:
            # A namespace is removed only after its last process exits.
            undo.callback(self._processes.close)
            for host, name in enumerate(self.names):
                self._robots.start(name, hosts=self.hosts)
                with self.hosts.entered(host):
                    probe = self._probes[name] = ProbeProcess([name], f'probe_{host}')
                undo.callback(probe.close)
            self._undo = undo.pop_all()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._undo.close()

    def begin(self, robot: str, check: Callable[..., T], *arguments: object) -> Future[T]:
        """Start a check in the probe on a robot's host and return its future."""
        return self._probes[robot].begin(check, robot, *arguments)

    def at(self, robot: str, check: Callable[..., T], *arguments: object) -> T:
        """Run a check in the probe on a robot's host and return its result."""
        return self._probes[robot].run(check, robot, *arguments)

    def printed(self, robot: str) -> str:
        """Return a robot's output so far."""
        return self._robots[robot].output

    def wait_until_ready(self, robots: Sequence[str]) -> str:
        """
        Wait until the robots reach exactly each other, and return their leader.

        The robots are queried one by one; if the leader changes meanwhile, all are queried again.
        """
        leaders = wait_until(
            lambda: {x: self.at(x, quorum_checks.wait_until_ready, robots) for x in robots},
            lambda leaders: len(set(leaders.values())) == 1,
        )
        return leaders[robots[0]]
