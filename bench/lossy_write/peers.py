"""etcd and PySyncObj with a member on each of three hosts, and a writer on a follower."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor, Future
from contextlib import ExitStack, contextmanager
from pathlib import Path
import subprocess
import tempfile
import time

import aetcd
from pysyncobj import FAIL_REASON, SyncObjConf
from swarm_testing.namespaces import Hosts, ip

from bench.clusters import LEADER_DEADLINE_S
from bench.etcd_cluster import is_leader
from bench.load import VALUE
from bench.lossy_write.writes import Writer, time_writes
from bench.pysyncobj_robot import Store
from bench.radio_hosts import process_on

CLIENT_PORT = 2379
PEER_PORT = 2380
# Frequent heartbeats reveal a loss sooner, and a long election timeout avoids elections.
ETCD_TUNED = ('--heartbeat-interval', '20', '--election-timeout', '5000')
# A follower learns of a commit with the next append, by default up to 100 ms later.
PYSYNCOBJ_TUNED = {
    'appendEntriesUseBatch': False,
    'appendEntriesPeriod': 0.01,
    'autoTickPeriod': 0.01,
    'raftMinTimeout': 2.0,
    'raftMaxTimeout': 3.0,
}

# Set only in the child process that runs a PySyncObj member.
_store: Store


def _tune_tcp(hosts: Hosts) -> None:
    """Lower TCP's retransmission timeout from 200 ms, and delay its exponential backoff."""
    members = range(hosts.count)
    for host in members:
        for peer in set(members) - {host}:
            route = ('route', 'add', hosts.address(peer), 'dev', hosts.INTERFACE)
            ip('-n', hosts.names[host], *route, 'rto_min', '5ms', 'quickack', '1')
        with hosts.entered(host):
            Path('/proc/sys/net/ipv4/tcp_thin_linear_timeouts').write_text('1')


@contextmanager
def etcd(hosts: Hosts, *, tuned: bool) -> Iterator[Writer]:
    """Create the hosts and run etcd. The writer calls the member on its own host with aetcd."""
    members = range(hosts.count)
    options = ETCD_TUNED if tuned else ()
    urls = {host: f'http://{hosts.address(host)}:{PEER_PORT}' for host in members}
    cluster = ','.join(f'm{host}={url}' for host, url in urls.items())

    def leads(host: int) -> bool:
        with hosts.entered(host):
            return is_leader(CLIENT_PORT)

    with hosts, ExitStack() as stack:
        if tuned:
            _tune_tcp(hosts)
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        for host, url in urls.items():
            command = ['etcd', '--name', f'm{host}', '--initial-cluster', cluster, *options]
            command += ['--listen-peer-urls', url, '--initial-advertise-peer-urls', url]
            with hosts.entered(host):
                member = subprocess.Popen(command, cwd=directory, stderr=subprocess.DEVNULL)
            stack.enter_context(member)
            stack.callback(member.kill)
        program = stack.enter_context(process_on(hosts, _follower('etcd', members, leads)))
        yield _writer(program, _write_to_etcd)


@contextmanager
def pysyncobj(hosts: Hosts) -> Iterator[Writer]:
    """Create the hosts and run PySyncObj in memory. The writer is in the process of a member."""
    members = range(hosts.count)
    addresses = {host: f'{hosts.address(host)}:{PEER_PORT}' for host in members}
    with hosts, ExitStack() as stack:
        _tune_tcp(hosts)
        processes = {host: stack.enter_context(process_on(hosts, host)) for host in members}
        for host, process in processes.items():
            others = [addresses[each] for each in members if each != host]
            process.submit(_open_store, addresses[host], others).result()
            stack.callback(process.submit, _close_store)
        follower = _follower('PySyncObj', members, lambda x: processes[x].submit(_leads).result())
        yield _writer(processes[follower], _write_to_store)


def _writer(process: Executor, write: Writer) -> Writer:
    return lambda count: process.submit(write, count).result()


def _follower(system: str, members: Sequence[int], leads: Callable[[int], bool]) -> int:
    """Wait for a leader, and return another member."""
    deadline_s = time.monotonic() + LEADER_DEADLINE_S
    while time.monotonic() < deadline_s:
        followers = [host for host in members if not leads(host)]
        if len(followers) < len(members):
            return followers[0]
        time.sleep(0.2)
    raise RuntimeError(f'{system} has no leader after {LEADER_DEADLINE_S:g} s')


def _write_to_etcd(count: int) -> list[float]:
    async def measure() -> list[float]:
        options = {'grpc.enable_http_proxy': 0}
        async with aetcd.Client('127.0.0.1', CLIENT_PORT, options=options) as client:

            async def write(key: str) -> bool:
                try:
                    await client.put(key.encode(), VALUE)
                except aetcd.ClientError:
                    return False
                return True

            return await time_writes(write, count)

    return asyncio.run(measure())


def _open_store(own: str, others: Sequence[str]) -> None:
    global _store
    _store = Store(own, others, SyncObjConf(**PYSYNCOBJ_TUNED))


def _close_store() -> None:
    _store.destroy_synchronous()


def _leads() -> bool:
    return bool(_store._isLeader())


def _write_to_store(count: int) -> list[float]:
    async def write(key: str) -> bool:
        outcome: Future[int] = Future()
        # A running future cannot be cancelled, so a result may still come after the timeout.
        outcome.set_running_or_notify_cancel()
        _store.put(key, VALUE, callback=lambda _result, error: outcome.set_result(error))
        return await asyncio.wrap_future(outcome) == FAIL_REASON.SUCCESS

    return asyncio.run(time_writes(write, count))
