"""Background lookups of the names of static peers."""

from __future__ import annotations

import os
import threading

import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.client.cli.silence import silence_hint
from swarm_consensus.core.ros.processes.host_names import REFRESH_S, HostNames, is_host_name
from swarm_consensus.core.ros.processes.named_peers import VARIABLE, resolved_peers, static_peers

# A label of more than 63 characters fails without a query to any server.
INVALID = 64 * 'a'


@pytest.mark.parametrize('peer', ['10.0.0.2', 'fd00::1', 'base:7400', '10.0.0.0/24', 'no..host'])
def test_ip_addresses_and_invalid_peers_are_not_host_names(peer):
    assert not is_host_name(peer)


def test_host_name_is_refreshed_and_keeps_address_on_failure():
    table, now = {}, [0.0]
    names = HostNames(['base', '10.0.0.9'], look=lambda x: table.get(x, ()), clock=lambda: now[0])

    def refreshed(*addresses):
        table['base'] = addresses
        now[0] += REFRESH_S
        names.wait(WAIT_S)
        return names.addresses(), any('peer base: the name' in x for x in names.problems())

    assert refreshed() == ((), True)
    assert refreshed('10.0.0.2') == (('10.0.0.2',), False)
    assert refreshed('10.0.0.3') == (('10.0.0.3',), False)
    assert refreshed() == (('10.0.0.3',), True)


def test_a_lookup_that_hangs_blocks_neither_the_caller_nor_other_names():
    release, changed, asked = threading.Event(), threading.Event(), []

    def look(name):
        asked.append(name)
        if name == 'slow':
            release.wait()
            return ()
        return ('10.0.0.2',)

    names = HostNames(['slow', 'fast'], changed.set, look)
    names.wait(0.01)
    assert changed.wait(WAIT_S)
    assert names.addresses() == ('10.0.0.2',)
    assert (names.unresolved(), names.problems(), asked.count('slow')) == (('slow',), (), 1)
    release.set()


def test_ros_gets_resolved_addresses_and_children_get_host_names(monkeypatch):
    given = f'127.0.0.2;{INVALID}'
    monkeypatch.setenv(VARIABLE, given)
    with resolved_peers(200):
        address, listener = static_peers()
    assert address == '127.0.0.2' and listener.startswith('127.')
    assert os.environ[VARIABLE] == given


def test_silence_hint_names_unresolved_host(monkeypatch):
    monkeypatch.setenv(VARIABLE, INVALID)
    assert silence_hint().startswith(f'the name of {INVALID} has not resolved; ')
