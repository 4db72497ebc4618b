"""A missing sequence number is a lost message or a skipped one, never both."""

from __future__ import annotations

import pytest

from swarm_consensus.core.ros.sensor_reader import SequenceGaps


def test_reported_losses_are_not_skipped_even_if_they_are_reported_early():
    gaps = SequenceGaps()
    assert gaps.on_message(100, 0, is_repaired=False) == 0
    gaps.on_reported_loss(5)
    assert gaps.on_message(103, 3, is_repaired=False) == 0
    assert gaps.on_message(110, 10, is_repaired=False) == 3
    assert gaps.lost == 5


@pytest.mark.parametrize('sequence', [1, None])
def test_numbers_of_another_publisher_leave_no_gap(sequence):
    gaps = SequenceGaps()
    gaps.on_message(100, 0, is_repaired=False)
    assert gaps.on_message(sequence, 1, is_repaired=False) == 0


@pytest.mark.parametrize(
    ('empty_ns', 'is_repaired', 'lost'),
    [(None, True, 0), (950, True, 0), (450, True, 5), (1, True, 9), (1, False, 0)],
)
def test_messages_sent_while_a_reliable_reader_waits_are_lost(empty_ns, is_repaired, lost):
    gaps = SequenceGaps()
    gaps.on_message(1, 0, is_repaired=is_repaired)
    if empty_ns is not None:
        gaps.on_empty_queue(empty_ns)
        gaps.on_empty_queue(999)
    # One message is sent every 100 ns.
    assert gaps.on_message(11, 1000, is_repaired=is_repaired) == 9 - lost
    assert gaps.lost == lost
