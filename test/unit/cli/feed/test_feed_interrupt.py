"""Ctrl-C while `swarm feed` runs a callback."""

import signal

import pytest

from swarm_consensus.cli._support.termination import deferred_interrupt


def test_interrupt_during_a_callback_is_raised_after_it():
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    steps = []
    try:
        with pytest.raises(KeyboardInterrupt), deferred_interrupt():
            signal.raise_signal(signal.SIGINT)
            steps.append('finished')
        assert steps and signal.getsignal(signal.SIGINT) is signal.default_int_handler
    finally:
        signal.signal(signal.SIGINT, before)
