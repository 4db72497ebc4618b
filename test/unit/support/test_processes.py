"""Tests of the test helpers for processes and domain ids."""

from __future__ import annotations

import os
import signal
import sys

import pytest
from swarm_testing import processes
from swarm_testing.namespaces import Namespaces, NamespacesUnavailable
from swarm_testing.processes import ProcessGroup, heed_interrupts

from swarm_consensus.core.ros.processes.domains import reserve_domain_id


def test_concurrent_reservations_get_different_domain_ids():
    with reserve_domain_id() as one, reserve_domain_id() as other:
        assert one != other


def test_wait_for_output_returns_the_line_and_report_includes_it():
    with ProcessGroup() as group:
        child = group.start([sys.executable, '-c', "print('ready'); input()"], name='child')
        assert child.wait_for_output('read') == 'ready'
        assert 'ready' in group.report()


def test_wait_for_output_fails_with_the_output_if_the_process_exits_early():
    with ProcessGroup() as group:
        child = group.start([sys.executable, '-c', "print('other')"])
        with pytest.raises(AssertionError, match='ended(?s:.)*other'):
            child.wait_for_output('ready')


def test_process_group_kills_children_that_ignore_termination(monkeypatch):
    monkeypatch.setattr(processes, 'END_S', 1.0)
    stubborn = (
        'import signal, time; signal.signal(signal.SIGTERM, signal.SIG_IGN);'
        "print('deaf', flush=True); time.sleep(600)"
    )
    with ProcessGroup() as group:
        child = group.start([sys.executable, '-c', stubborn])
        child.wait_for_output('deaf')
        child.suspend()
    assert not child.alive
    with pytest.raises(ProcessLookupError):
        # Signal 0 only checks whether the process exists.
        os.kill(child.pid, 0)


def test_killed_process_has_the_signal_as_exit_code():
    with ProcessGroup() as group:
        child = group.start([sys.executable, '-c', 'import time; time.sleep(600)'])
        child.kill()
        assert child.wait() == -9


def test_interrupt_works_when_tests_run_in_the_background():
    # Python handles a signal that comes just before a sleep only after that sleep.
    program = "import time\nprint('up', flush=True)\nwhile True: time.sleep(0.05)"
    sleeper = [sys.executable, '-c', program]
    before = signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        heed_interrupts()
        with ProcessGroup() as group:
            child = group.start(sleeper)
            child.wait_for_output('up')
            assert child.interrupt() not in (0, -signal.SIGTERM)
            assert 'KeyboardInterrupt' in child.output
            # The test process itself still ignores SIGINT.
            os.kill(os.getpid(), signal.SIGINT)
    finally:
        signal.signal(signal.SIGINT, before)


@pytest.mark.slow
def test_process_runs_in_the_network_namespace_of_its_host():
    show = "print(__import__('socket').if_nameindex())"
    shows = [sys.executable, '-m', 'timeit', '-n1', '-r1', show]
    try:
        with Namespaces(1) as hosts, ProcessGroup(os.environ | {'PYTHONUNBUFFERED': '1'}) as group:
            # The first program also starts the helper process that prepares later ones.
            group.start(shows).wait_for_output("'lo'")
            with hosts.entered(0):
                child = group.start(shows)
            child.wait_for_output(hosts.INTERFACE)
    except NamespacesUnavailable as error:
        pytest.skip(f'no network namespaces here: {error}')
