"""Three robots with keys and an `Intruder`, each in a network namespace of its own."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future
from contextlib import ExitStack, closing, contextmanager
import os
from pathlib import Path
import time
from typing import Any

from diagnostic_msgs.msg import DiagnosticArray

from swarm_consensus.core.base.values import value
from swarm_consensus.features.admin.access.history.changes import CHANGES, signed
from swarm_consensus.features.admin.access.history.key_history import KeyHistory
from swarm_consensus.features.admin.access.history.messages import KeyringChange
from swarm_consensus.msg import Decision
from swarm_consensus.srv import KeyValue, Propose, Read, Remember, Stop
from swarm_testing.environment import UNWANTED
from swarm_testing.host_worker import host_worker
from swarm_testing.intruder import Disguise, Intruder, Requests
from swarm_testing.keyed_swarm import (
    OBSERVER,
    OPERATOR,
    holder,
    secret_of,
    swarm_keys,
    write_keys_section,
)
from swarm_testing.namespaces import Hosts
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses

SWARM = 'guarded'
ROBOTS = ['robot_1', 'robot_2', 'robot_3']
HOSTS = len(ROBOTS) + 1
# The robot that is called. Its priority makes it the leader, so a flood hits every decision.
TARGET = ROBOTS[0]
# An operator until `Inspector.revoke`, and a name that the swarm has never heard of.
REVOKED, KEYLESS = 'rita', 'nobody'
STATIONS = {OPERATOR: 'operator', OBSERVER: 'observer', REVOKED: 'operator'}
KEYS = swarm_keys(ROBOTS, STATIONS, {})
SECRET = 'the spare key is under the mat'
REQUESTS: Requests = {
    'propose': {'subject': 'target', 'choice': 'cliff', 'timeout': 20.0},
    'release_stop': {'all': True, 'timeout': 20.0},
    'recall': {'text': 'spare key', 'timeout': 20.0},
    'change_membership': {'voters': ROBOTS[:2], 'timeout': 20.0},
}
UNSIGNED: Disguise = (OPERATOR, None)
OTHER_KEY: Disguise = (OPERATOR, secret_of(KEYLESS))
UNKNOWN_KEY: Disguise = (KEYLESS, secret_of(KEYLESS))
REVOKED_KEY: Disguise = (REVOKED, secret_of(REVOKED))

# These variables would override the network settings of swarm.yaml.
_TEST_NETWORK = ('CYCLONEDDS_URI', *UNWANTED)
_SETTINGS = f"""
swarm: {SWARM}
robots:
  - {{name: {TARGET}, consensus: {{priority: 1}}}}
  - {{name: {ROBOTS[1]}}}
  - {{name: {ROBOTS[2]}}}
consensus: {{memory: true, election_ticks: 100}}
"""


@value
class Protected:
    """The part of a swarm's state that the requests would change."""

    target: tuple[str, ...]
    stops: tuple[str, ...]
    voters: tuple[str, ...]


class Inspector:
    """Uses the graph of the target robot, as a program on that robot does."""

    def __init__(self) -> None:
        self._probe = NodeProbe(f'/{TARGET}', 'inspector')
        self._arrays = self._probe.collect(DiagnosticArray, '/diagnostics')
        self._propose = self._probe.node.create_client(Propose, 'propose')

    def close(self) -> None:
        """Leave the graph."""
        self._probe.__exit__(None, None, None)

    def wait_until_ready(self) -> None:
        """Wait until the target leads all robots."""
        ready = {'leader': TARGET, 'alive': ' '.join(ROBOTS)}
        self._probe.wait_for(lambda: ready.items() <= self.diagnostics().items())

    def remember(self) -> None:
        """Store a memory."""
        response = self._call(Remember, 'remember', text=SECRET, kind='note')
        assert response.status == Decision.STATUS_DECIDED, response

    def stop(self) -> None:
        """Stop the fleet."""
        assert self._call(Stop, 'stop', stop=True, timeout=0.5).stops

    def revoke(self) -> None:
        """Commit the operator's revocation of a key."""
        head = KeyHistory(SWARM, KEYS[OPERATOR].keyring()).head
        draft = KeyringChange(1, head, REVOKED, b'', '', holder(REVOKED).key, OPERATOR)
        change = CHANGES.encode(signed(SWARM, draft, secret_of(OPERATOR)))
        response = self._call(KeyValue, 'change_keys', value=change, timeout=20.0)
        assert response.status == Decision.STATUS_DECIDED, response

    def protected(self) -> Protected:
        """Return the state after everything that has been committed so far."""
        read = self._call(Read, 'read', subject='target', linearizable=True, timeout=20.0)
        assert read.status == Decision.STATUS_DECIDED, read
        return Protected(
            tuple(each.choice for each in read.decisions),
            tuple(self._call(Stop, 'stop', stop=False, timeout=0.1).stops),
            tuple(self.diagnostics()['voters'].split()),
        )

    def diagnostics(self) -> dict[str, str]:
        """Wait for new diagnostics of the swarm and the gateway, and return their values."""
        self._probe.turn(0.05)
        self._arrays.clear()
        found: dict[str, str] = {}

        def is_complete() -> bool:
            statuses = (status for array in self._arrays for status in array.status)
            found.update((pair.key, pair.value) for each in statuses for pair in each.values)
            return {'leader', 'calls refused'} <= found.keys()

        self._probe.wait_for(is_complete)
        return found

    def counters(self) -> Counter[str]:
        """Return the numbers among the diagnostics."""
        values = self.diagnostics().items()
        return Counter({key: int(text) for key, text in values if text.isdecimal()})

    def decide(self, seconds: float, period_s: float = 0.005) -> list[float]:
        """Propose one decision after another, and return the latency of each in seconds."""
        self._probe.wait_for(self._propose.service_is_ready)
        latencies, until = [], time.monotonic() + seconds
        while (began := time.monotonic()) < until:
            request = Propose.Request(subject='pace', choice=str(began), timeout=20.0)
            future = self._propose.call_async(request)
            self._probe.wait_for(future.done)
            latencies.append(time.monotonic() - began)
            assert future.result().decision.status == Decision.STATUS_DECIDED, future.result()
            time.sleep(period_s)
        return latencies

    def _call(self, kind: Any, name: str, /, **fields: Any) -> Any:
        return self._probe.call(kind, name, kind.Request(**fields), node='consensus_node')


# Set only in the process of a `Remote`.
_object: Any = None


def _create(kind: type, arguments: tuple[Any, ...]) -> None:
    global _object
    _object = kind(*arguments)


def _run(method: str, arguments: tuple[Any, ...]) -> Any:
    return getattr(_object, method)(*arguments)


class Remote:
    """An object in a process of its own, in the network namespace of the creating thread."""

    def __init__(self, environment: Mapping[str, str], kind: type, *arguments: Any) -> None:
        self._pool = host_worker(environment)
        self._created = self._pool.submit(_create, kind, arguments)

    def begin(self, method: str, *arguments: Any) -> Future[Any]:
        """Start a method of the object."""
        self._created.result(2 * WAIT_S)
        return self._pool.submit(_run, method, arguments)

    def __getattr__(self, method: str) -> Callable[..., Any]:
        """Return a function that runs a method of the object, and waits for its result."""
        return lambda *arguments: self.begin(method, *arguments).result(4 * WAIT_S)

    def close(self) -> None:
        """Close the object, and end its process."""
        self._pool.submit(_run, 'close', ())
        self._pool.shutdown()


class GuardedSwarm:
    """
    The running swarm; see `guarded_swarm`.

    :ivar inspector: an `Inspector` on the target robot's host.
    :ivar intruder: an `Intruder` on the last host.
    """

    def __init__(self, hosts: Hosts, processes: ProcessGroup, file: Path, stack: ExitStack) -> None:
        self._hosts = hosts
        timeout = ('--ready-timeout', str(2 * WAIT_S))
        self._robots = RobotProcesses.from_swarm_up(processes, ROBOTS, file, *timeout)
        inherited = processes.environment or os.environ
        plain = {key: each for key, each in inherited.items() if key not in _TEST_NETWORK}
        # A namespace is removed only after its last process exits.
        stack.callback(processes.close)
        for robot in ROBOTS:
            self._start(robot)
        with hosts.entered(0):
            self.inspector = stack.enter_context(closing(Remote(dict(inherited), Inspector)))
        keys = {**{name: KEYS[name] for name in STATIONS}, KEYLESS: None}
        with hosts.entered(len(ROBOTS)):
            intruder = Remote(plain, Intruder, file, TARGET, keys, OPERATOR)
        self.intruder = stack.enter_context(closing(intruder))
        self._wait_until_ready()

    def _wait_until_ready(self) -> None:
        self._robots[TARGET].wait_for_output('ready after', 2 * WAIT_S)
        self.inspector.wait_until_ready()

    def reboot_target(self) -> None:
        """Restart the target robot, and wait until it leads again."""
        self._robots[TARGET].interrupt()
        self._start(TARGET)
        self._wait_until_ready()

    def _start(self, robot: str) -> None:
        self._robots.start(robot, environment=dict.fromkeys(_TEST_NETWORK), hosts=self._hosts)


@contextmanager
def guarded_swarm(
    hosts: Hosts, processes: ProcessGroup, folder: Path, link: str
) -> Iterator[GuardedSwarm]:
    """
    Run the swarm until the context ends.

    :param hosts: HOSTS hosts, with their context already entered.
    """
    file = folder / 'swarm.yaml'
    network = f'link: {link}, open: {link == "shared"}, discovery: subnet, transport: udp'
    file.write_text(
        f'{_SETTINGS}network: {{{network}}}\n'
        f'storage: {{folder: {folder / "storage"}}}\n'
        + write_keys_section(folder, SWARM, ROBOTS, STATIONS)
    )
    with ExitStack() as stack:
        yield GuardedSwarm(hosts, processes, file, stack)
