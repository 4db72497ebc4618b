"""Who searches other links for a missing robot, how often, and what is reported."""

from __future__ import annotations

from dataclasses import replace
from types import SimpleNamespace

import pytest

from swarm_consensus.core.loop.values.events import FrameArrived
from swarm_consensus.core.radio.link import search
from swarm_consensus.core.radio.link.port import link_settings
from swarm_consensus.core.radio.link.search import LinkSearch, other_links
from swarm_consensus.core.radio.wire.frame import FrameHeader
from swarm_consensus.core.radio.wire.hashes import swarm_hash

VALUES = {'swarm': 'team', 'robots': ['a', 'b', 'c'], 'network.link': 'private'}


class Member:
    """A search on a virtual clock, whose listeners on the shared link hear the given senders."""

    def __init__(self, name: str, *on_shared: tuple[str, str]) -> None:
        self.now_s = 0.0
        self.searched_at_s: list[float] = []
        self._frames = [
            FrameArrived(FrameHeader(1, 0, swarm_hash(swarm), sender, '', 1, 1, 1), b'', b'')
            for swarm, sender in on_shared
        ]
        settings = link_settings({**VALUES, 'robot': name, 'network.domain_id': 3}, 'robot')
        self._search = LinkSearch(settings, self._open, lambda: self.now_s)

    def _open(self, settings):
        assert settings.role == 'listener'
        shared = settings.network.link == 'shared'
        if shared:
            self.searched_at_s.append(self.now_s)
        return SimpleNamespace(take=lambda _: self._frames * shared, destroy=lambda: None)

    def run(self, seconds: int, *heard: str) -> tuple[str, ...]:
        for _ in range(seconds):
            self._search.problems(heard)
            if self._search._thread is not None:
                self._search._thread.join()
            self.now_s += 1
        return self._search.problems(heard)


@pytest.fixture(autouse=True)
def brief_listening(monkeypatch):
    monkeypatch.setattr(search, '_STEP_S', 0.001)
    monkeypatch.setattr(search, 'LISTEN_S', 0.001)


def test_only_first_robot_of_group_searches_with_backoff():
    first, second = Member('a', ('another swarm', 'c')), Member('b', ('team', 'c'))
    assert first.run(1500, 'b') == second.run(1500, 'a') == ()
    assert first.searched_at_s == [10, 40, 160, 640, 1240]
    assert second.searched_at_s == []


def test_robot_found_on_other_link_is_reported_until_it_connects():
    member = Member('a', ('team', 'c'))
    assert member.run(9, 'b') == ()
    assert member.run(1000, 'b') == (
        'c was heard on `link: shared` in domain 3, but a uses `link: private` in domain 53: '
        '`network` must be the same in every swarm.yaml',
    )
    assert member.searched_at_s == [10]
    assert member.run(1, 'b', 'c') == member.run(1, 'b') == ()


def test_robot_without_peers_reports_its_link_and_domain():
    (problem,) = Member('c').run(11)
    assert problem.startswith('no robot is heard on `link: private` in domain 53 with `discovery')


def test_a_member_with_tls_opens_no_dds_port():
    network = link_settings({**VALUES, 'network.link': 'zenoh'}, 'robot').network
    assert {each.link for each in other_links(network)} == {'shared', 'private'}
    with_tls = replace(network, certificates='tls', link_domain_id=200)
    assert [each.link for each in other_links(with_tls)] == ['zenoh']
