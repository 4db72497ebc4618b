"""Tests of the replay window against a simple model, the set of all used numbers."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from swarm_consensus.core.radio.replay_windows import WINDOW, ReplayWindow


class SetTwin:
    def __init__(self) -> None:
        self.used: set[int] = set()

    def fresh(self, sequence: int) -> bool:
        top = max(self.used, default=0)
        return sequence > 0 and sequence > top - WINDOW and sequence not in self.used


steps = st.one_of(
    st.integers(-WINDOW - 5, 5),  # relative to the top: reorder and repeats
    st.integers(1, 3 * WINDOW),  # gaps, also beyond the window
)


@given(st.lists(st.tuples(steps, st.booleans()), max_size=200))
def test_replay_window_matches_set_model(history: list[tuple[int, bool]]) -> None:
    window, twin = ReplayWindow(), SetTwin()
    for step, mark in history:
        sequence = window.top + step
        assert window.is_fresh(sequence) == twin.fresh(sequence)
        if mark and window.is_fresh(sequence):
            window.mark_used(sequence)
            twin.used.add(sequence)
            assert not window.is_fresh(sequence)


def test_replay_window_boundaries() -> None:
    window = ReplayWindow()
    assert not window.is_fresh(0) and not window.is_fresh(-1) and window.is_fresh(1)
    window.mark_used(WINDOW + 10)
    assert window.is_fresh(11) and not window.is_fresh(10)
    window.mark_used(11)
    assert not window.is_fresh(11)
    window.mark_used(2**64)
    assert not window.is_fresh(WINDOW + 10) and window.is_fresh(2**64 - WINDOW + 1)
