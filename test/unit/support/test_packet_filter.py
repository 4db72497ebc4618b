"""The faults and counters of the radio bench act on IP packets, not on whole datagrams."""

from contextlib import ExitStack, suppress
import shutil
import socket

import pytest
from swarm_testing.namespaces import PORT, Namespaces, NamespacesUnavailable, ip
from swarm_testing.packet_filter import lose, sent


@pytest.fixture
def hosts():
    if shutil.which('nft') is None:
        pytest.skip('nftables is not installed')
    with ExitStack() as stack:
        try:
            made = stack.enter_context(Namespaces(2))
        except NamespacesUnavailable as error:
            pytest.skip(f'no network namespaces here: {error}')
        yield made


def arrivals(hosts, size):
    """Send 40 datagrams from host 1 to host 0, and return how many arrive."""
    count = 0
    with hosts.entered(0), socket.socket(type=socket.SOCK_DGRAM) as receiver:
        receiver.bind((hosts.address(0), PORT))
        receiver.settimeout(0.01)
        with hosts.entered(1), socket.socket(type=socket.SOCK_DGRAM) as sender:
            for _ in range(40):
                sender.sendto(bytes(size), (hosts.address(0), PORT))
                with suppress(TimeoutError):
                    count += len(receiver.recv(size)) == size
    return count


@pytest.mark.slow
def test_fragments_are_lost_and_counted_separately(hosts):
    assert arrivals(hosts, 48_000) > 15
    lose(hosts, 0, 20)
    assert arrivals(hosts, 100) > 15
    before = sent(hosts, 1)[0]
    assert arrivals(hosts, 48_000) < 5
    assert sent(hosts, 1)[0] - before == pytest.approx(40 * 33, abs=20)


@pytest.mark.slow
def test_a_small_mtu_drops_large_packets(hosts):
    ip('-n', hosts.names[0], 'link', 'set', hosts.INTERFACE, 'mtu', '1280')
    assert arrivals(hosts, 1_200) > 15
    assert arrivals(hosts, 3_000) == 0
