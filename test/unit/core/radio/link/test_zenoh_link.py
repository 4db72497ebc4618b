"""The Zenoh link on loopback: who gets which frames, its queues, TLS and its messages."""

from __future__ import annotations

from contextlib import ExitStack, suppress
import json
from pathlib import Path
import shutil
import socket
import threading
import time

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.zenoh_network import expire, frame, make_certificates, router_config, zenoh_link
import zenoh

from swarm_consensus.core.loop.values.events import FrameUnreadable
from swarm_consensus.core.radio.link.zenoh import session
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.core.ros.sockets.udp_sockets import udp_sockets


@pytest.fixture
def member(domain_id, monkeypatch):
    """Open links in a domain of this test, with short timeouts."""
    monkeypatch.setattr(session, 'CHECK_PERIOD_S', 0.1)
    with ExitStack() as stack:

        def open_member(name, role='robot', **network):
            link = zenoh_link(name, role, link_domain_id=domain_id, **network)
            stack.callback(link.destroy)
            return link

        yield open_member


@pytest.fixture(scope='module')
def tls(tmp_path_factory):
    """Certificates of the swarm, of strangers, and of strangers who trust the swarm."""
    own, other = (make_certificates(tmp_path_factory.mktemp(x)) for x in ('own', 'other'))
    trusting = shutil.copytree(other, other.with_name('trusting'))
    (trusting / 'ca.pem').write_text((other / 'ca.pem').read_text() + (own / 'ca.pem').read_text())
    expired = shutil.copytree(own, own.with_name('expired'))
    expire(expired, 'robot_1')
    return {
        'expired': str(expired),
        'own': str(own),
        'other': str(other),
        'trusting': str(trusting),
        'none': '',
    }


def free_port():
    with socket.create_server(('127.0.0.1', 0)) as server:
        return server.getsockname()[1]


def open_router(tls, port):
    settings = router_config(Path(tls['own']).parent)
    settings.insert_json5('listen/endpoints', json.dumps([f'tls/127.0.0.1:{port}']))
    return zenoh.open(settings)


def deliver(sender, sent, receiver):
    """Repeat a frame until it arrives; return everything that the receiver got meanwhile."""
    got = []

    def arrived():
        sender.send([sent])
        got.extend(receiver.take(10_000))
        return any((each.header, each.batch) == sent[:2] for each in got)

    wait_until(arrived)
    return got


def test_a_direct_frame_reaches_only_its_receiver_and_listeners(member):
    one, two, laptop = member('robot_1'), member('robot_2'), member('laptop', 'station')
    listener, foreign = member('', 'listener'), member('robot_2', swarm='other')
    for receiver in (two, laptop, listener):
        deliver(one, frame('robot_1'), receiver)
    deliver(laptop, frame('laptop', '>robot_1'), one)
    deliver(one, frame('robot_1', '>robot_2', batch=bytes(60_000)), two)
    deliver(one, frame('robot_1', '>robot_2'), listener)
    # A wildcard in a name is no wildcard for Zenoh.
    deliver(one, frame('robot_1', '>**'), listener)
    got = deliver(one, frame('robot_1', '>laptop'), laptop)
    assert {each.header.to for each in got} <= {'', '>laptop'}
    assert all(each.header.sender == 'laptop' for each in one.take(10_000))
    assert not foreign.take(1)


def test_no_socket_of_a_local_link_receives_from_the_network(member):
    def open_ports():
        ports = set()
        for descriptor, port in udp_sockets():
            # Zenoh may close a socket meanwhile.
            with suppress(OSError), socket.fromfd(descriptor, socket.AF_INET, 0) as each:
                device = each.getsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, 16)
                if each.getsockname()[0] == '0.0.0.0' and not device:
                    ports.add(port)
        return ports

    before = open_ports()
    deliver(member('robot_1'), frame('robot_1'), member('robot_2'))
    wait_until(lambda: open_ports() <= before)


def test_flooded_traffic_class_is_bounded_and_displaces_no_other(member):
    one, two = member('robot_1'), member('robot_2')
    deliver(one, frame('robot_1'), two)
    urgent = frame('robot_1', kind=TrafficClass.ELECTION)
    queues = two._queues
    wait_until(lambda: one.send([urgent]) or queues[b'\0'])

    def flooded():
        one.send([frame('robot_1', kind=TrafficClass.BULK)] * 300)
        return len(queues[b'\4']) == queues[b'\4'].maxlen

    wait_until(flooded)
    flooded()
    got = two.take(10_000)
    assert got[0].header == urgent.header
    assert len(got) < 1000


def test_invalid_frame_is_reported_as_unreadable(member):
    one, two = member('robot_1'), member('robot_2')
    deliver(one, frame('robot_1'), two)

    def unreadable():
        one._keeper.session.put('swarm/test/all', b'')
        return FrameUnreadable(0) in two.take(10_000)

    wait_until(unreadable)


def test_wait_returns_on_wakeup_or_frame(member):
    one, two = member('robot_1'), member('robot_2')
    began = time.monotonic()
    two.wake()
    two.wake()
    two.wait(WAIT_S)
    threading.Timer(0.05, two.wake).start()
    two.wait(WAIT_S)
    waiting = threading.Thread(target=two.wait, args=(WAIT_S,))
    waiting.start()
    wait_until(lambda: one.send([frame('robot_1')]) or not waiting.is_alive())
    assert time.monotonic() - began < WAIT_S
    two.discard_received()


@pytest.mark.slow
def test_peers_with_tls_have_only_encrypted_connections(member, tls):
    one, two = (member(name, certificates=tls['own']) for name in ('robot_1', 'robot_2'))
    deliver(one, frame('robot_1'), two)
    deliver(one, frame('robot_1'), member('', 'listener', certificates=tls['own']))
    links = two._keeper.session.info.links()
    assert all(each.src.startswith('quic/127.0.0.1') or 'quic/0' in each.src for each in links)
    assert 'robot_1' in {each.auth_identifier for each in links}


@pytest.mark.parametrize(
    ('certificates', 'cause'),
    [('none', 'only that peer uses TLS'), ('other', 'has not signed'), ('trusting', 'refuses the')],
)
def test_peer_with_invalid_certificate_is_refused_with_reason(member, tls, certificates, cause):
    inside = member('robot_1', certificates=tls['own'])
    outside = member('robot_2', certificates=tls[certificates])

    def told():
        inside.send([frame('robot_1')])
        outside.send([frame('robot_2')])
        return cause in ' '.join(outside.problems())

    wait_until(told)
    assert not inside.take(1) and not outside.take(1)


def test_members_fail_over_to_next_router_and_report_if_none_is_reachable(member, tls):
    first, second = free_port(), free_port()
    network = {'routers': [f'127.0.0.1:{first}', f'127.0.0.1:{second}'], 'certificates': tls['own']}
    one, two = member('robot_1', **network), member('laptop', 'station', **network)
    problems = wait_until(one.problems)
    assert f'router tls/127.0.0.1:{first} cannot be reached' in problems[0]
    assert 'Connection refused' in problems[1] and '.rs' not in problems[1]
    for port in (second, first):
        with open_router(tls, port):
            deliver(one, frame('robot_1', '>laptop', batch=b'%d' % port), two)
            assert not one.problems()


@pytest.mark.parametrize(
    ('certificates', 'host', 'cause'),
    [
        ('none', '127.0.0.1', 'if it requires TLS, set network.certificates'),
        ('other', '127.0.0.1', 'ca.pem has not signed'),
        ('trusting', '127.0.0.1', 'refuses the certificate'),
        ('expired', '127.0.0.1', 'is valid from 2000-01-01'),
        ('own', 'localhost', 'has a certificate for another name'),
    ],
)
def test_member_reports_cause_of_failed_router_connection(member, tls, certificates, host, cause):
    port = free_port()
    with open_router(tls, port) as router:
        link = member('robot_1', routers=[f'{host}:{port}'], certificates=tls[certificates])
        wait_until(lambda: cause in ' '.join(link.problems()))
        assert not router.info.transports()


def test_config_file_cannot_add_plaintext_listener_with_tls(member, tls, tmp_path):
    endpoint = {'endpoints': [f'tcp/127.0.0.1:{free_port()}']}
    quiet = {'scouting': {'multicast': {'enabled': False}}, 'listen': {'endpoints': []}}
    server, client = tmp_path / 'server.json5', tmp_path / 'client.json5'
    server.write_text(json.dumps(quiet | {'listen': endpoint}))
    client.write_text(json.dumps(quiet | {'connect': endpoint}))
    secure = member('robot_3', zenoh_config=str(server), certificates=tls['own'])
    assert 'Unsupported protocol: tcp' in wait_until(secure.problems)[0]
    one, two = member('robot_1', zenoh_config=str(server)), member('b', zenoh_config=str(client))
    deliver(one, frame('robot_1'), two)
