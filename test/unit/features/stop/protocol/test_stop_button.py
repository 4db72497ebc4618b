"""Tests of the conditions under which a stop button demands a stop."""

from __future__ import annotations

from swarm_consensus.features.stop.protocol.button import FIRST_MESSAGE_S, PRESSED, StopButton


def test_button_press_is_single_event_unless_latched() -> None:
    button = StopButton(0.0)
    assert not button.awaited
    button.receive(True)
    button.pass_time(1000.0)
    assert not button.stop_reason(False) and button.stop_reason(True) == PRESSED


def test_stop_button_timeout_demands_stop_when_topic_is_silent() -> None:
    button = StopButton(0.5)
    button.pass_time(FIRST_MESSAGE_S)
    assert button.awaited and not button.stop_reason(False)
    button.pass_time(0.1)
    assert 'silent for 10 s' in button.stop_reason(False)
    button.receive(False)
    button.pass_time(0.5)
    assert not button.stop_reason(False)
    button.pass_time(0.1)
    assert 'silent for 0.5 s' in button.stop_reason(False)
    button.receive(True)
    assert button.stop_reason(False) == PRESSED
