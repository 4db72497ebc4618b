"""Which frames a link marks, for any values of `dscp_by_class`."""

from __future__ import annotations

import socket
from types import SimpleNamespace

import pytest

from swarm_consensus.core.radio.link.port import link_settings
from swarm_consensus.core.radio.link.zenoh import config
from swarm_consensus.core.radio.link.zenoh.marker import ZenohMarker
from swarm_consensus.core.radio.pacing.marks import dscp_by_class
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.core.ros.patches import catalog, packet_marks
from swarm_consensus.core.ros.sockets.udp_sockets import dscp_setter


def settings(link: str, values=None, **network):
    given = {f'network.{key}': each for key, each in {'link': link, **network}.items()}
    return link_settings({'robot': 'a', 'robots': ['a', 'b'], **given, **(values or {})}, 'robot')


def use_values(monkeypatch, *values: int) -> None:
    table = dict(zip(TrafficClass, values, strict=True))
    monkeypatch.setattr(packet_marks, 'dscp_by_class', lambda _member, _robots: table)


@pytest.mark.parametrize('robots', [0, 1, 5, 50, 1000])
def test_each_class_has_a_dscp_and_bulk_data_is_unmarked(robots):
    names = [f'r{number}' for number in range(robots)]
    for member in ('laptop', *names[:1], *names[-1:]):
        table = dscp_by_class(member, names)
        assert set(table) == set(TrafficClass)
        assert all(0 <= dscp < 64 for dscp in table.values())
        assert table[TrafficClass.BULK] == 0
        assert table[TrafficClass.LOG] > table[TrafficClass.BELIEF]
        assert table[TrafficClass.ELECTION] >= table[TrafficClass.BELIEF]


def test_large_swarm_marks_only_what_few_members_send():
    names = [f'r{number}' for number in range(50)]
    marking = {
        kind: {member for member in ('laptop', *names) if dscp_by_class(member, names)[kind]}
        for kind in TrafficClass
    }
    assert marking[TrafficClass.ELECTION] == {'laptop', *names[:5]}
    assert not marking[TrafficClass.BELIEF] | marking[TrafficClass.AGREEMENT]


def queues(dscp):
    """Return Wi-Fi's access category with brcmfmac, and with mac80211 before and after RFC 8325."""
    with socket.socket(type=socket.SOCK_DGRAM) as marked:
        assert dscp_setter(marked.fileno(), dscp)() == 0
        priority = marked.getsockopt(socket.SOL_SOCKET, socket.SO_PRIORITY)
    categories = ('best effort', *['background'] * 2, 'best effort', *['video'] * 2, *['voice'] * 2)
    priorities = priority or dscp >> 3, dscp >> 3, {44: 6, 46: 6, 48: 7}.get(dscp, dscp >> 3)
    return [categories[each] for each in priorities]


def test_kernel_gives_each_mark_the_intended_queue():
    marks = dscp_by_class('a', ['a', 'b'])
    assert queues(marks[TrafficClass.ELECTION]) == ['voice', 'video', 'voice']
    assert queues(marks[TrafficClass.BULK]) == ['best effort'] * 3
    for each in (TrafficClass.LOG, TrafficClass.AGREEMENT, TrafficClass.BELIEF):
        assert queues(marks[each]) == ['video'] * 3
    assert queues(34)[0] == 'background'


def test_each_switch_ends_the_marks(monkeypatch):
    use_values(monkeypatch, 40, 0, 0, 0, 0)
    assert settings('private').marks == {TrafficClass.ELECTION: 40}
    assert not settings('private', dscp=False).marks
    assert not settings('private', {'frames_reliability': 'reliable'}).marks
    assert not settings('zenoh').marks
    assert not settings('zenoh', dscp=False, zenoh_dscp=True).marks
    monkeypatch.setenv(catalog.OFF_VARIABLE, 'packet-marks')
    assert not settings('private').marks


@pytest.mark.parametrize(
    ('values', 'ranges'),
    [
        ((40, 40, 34, 34, 0), {(1, 2): 40, (3, 5): 34}),
        ((48, 40, 0, 40, 0), {(1, 1): 48, (2, 2): 40, (5, 5): 40}),
        ((0, 0, 0, 0, 0), {}),
    ],
)
def test_zenoh_has_a_connection_for_each_run_of_equal_marks(monkeypatch, values, ranges):
    use_values(monkeypatch, *values)
    assert config.marked_ranges(settings('zenoh', zenoh_dscp=True)) == ranges


@pytest.mark.parametrize(
    'other', [{'routers': ['base']}, {'static_peers': ['10.0.0.9']}, {'certificates': 'tls'}]
)
def test_zenoh_dscp_is_refused_where_it_cannot_work(other):
    with pytest.raises(ValueError, match=rf'does not work with network\.{min(other)}'):
        config.check_config(settings('zenoh', zenoh_dscp=True, **other))


def test_marks_return_after_the_pause_for_an_image(monkeypatch):
    now = SimpleNamespace(s=100.0)
    calls: list[object] = []

    class Publisher:
        def publish_raw(self, _data: bytes) -> None:
            calls.append('write')

    monkeypatch.setattr(packet_marks, '_PAUSE', packet_marks._Pause())
    monkeypatch.setattr(packet_marks, 'time', SimpleNamespace(monotonic=lambda: now.s))
    monkeypatch.setattr(packet_marks.DdsMarker, '_find_sockets', lambda _self: [-1])
    monkeypatch.setattr(packet_marks, 'dscp_setter', lambda _, dscp: lambda: calls.append(dscp))
    publish = packet_marks.DdsMarker({TrafficClass.ELECTION: 40}).publish_function(Publisher())

    packet_marks.pause_marks_for(packet_marks.IMAGE_BYTES_MIN - 1)
    publish(bytes(8))
    packet_marks.pause_marks_for(packet_marks.IMAGE_BYTES_MIN)
    publish(bytes(8))
    now.s += packet_marks.PAUSE_S
    publish(bytes(8))
    assert calls == [40, 'write', 0, 'write', 40, 'write', 0]


def test_refused_mark_is_reported_and_the_frame_is_still_written(monkeypatch):
    written = []

    class Publisher:
        def publish_raw(self, data: bytes) -> None:
            written.append(data)

    monkeypatch.setattr(packet_marks, '_PAUSE', packet_marks._Pause())
    monkeypatch.setattr(packet_marks.DdsMarker, '_find_sockets', lambda _self: [-1])
    marker = packet_marks.DdsMarker({TrafficClass.ELECTION: 40})
    marker.publish_function(Publisher())(bytes(8))
    assert written == [bytes(8)]
    assert 'the kernel refuses' in marker.problem


def test_zenoh_unmarks_its_sockets_while_a_peer_lacks_its_quic_connection():
    with socket.socket(type=socket.SOCK_DGRAM) as plain:
        plain.bind(('127.0.0.1', 0))
        port = plain.getsockname()[1]

        def link(local_port, priorities):
            source = f'udp/127.0.0.1:{local_port}?rel=0'
            return SimpleNamespace(zid='b', src=source, dst='udp/10.0.0.2:1', priorities=priorities)

        links = [link(port, (1, 2)), link(1, config.ALL_PRIORITIES)]
        session = SimpleNamespace(info=SimpleNamespace(links=lambda: links))
        marker = ZenohMarker({(1, 2): 40})
        marker.update(session)
        assert plain.getsockopt(socket.IPPROTO_IP, socket.IP_TOS) == 0xA0

        links.pop()
        marker.update(session)
        assert plain.getsockopt(socket.IPPROTO_IP, socket.IP_TOS) == 0
        assert marker.problems == ()
        marker.update(session)
        assert 'Zenoh lacks a connection to 10.0.0.2' in marker.problems[0]
