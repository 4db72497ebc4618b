"""Tests that Hypothesis tests tolerate pauses, which occur on busy cores."""

import time

from hypothesis import given, settings
from hypothesis import strategies as st


def test_slow_hypothesis_draws_and_examples_are_not_errors():
    pauses, seen = [1.2], []

    def slowly(number):
        time.sleep(pauses.pop() if pauses else 0)
        return number

    @settings(max_examples=3, database=None)
    @given(st.integers().map(slowly))
    def example(number):
        time.sleep(0.3)
        seen.append(number)

    example()
    assert len(seen) == 3
