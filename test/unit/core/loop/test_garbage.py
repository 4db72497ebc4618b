"""Tests that garbage collection is throttled while a robot runs and restored afterwards."""

from __future__ import annotations

from collections.abc import Iterator
import gc

import pytest

from swarm_consensus.core.base.garbage import GARBAGE_THRESHOLDS, tamed_garbage_collector

BEFORE = (500, 7, 9)


@pytest.fixture(autouse=True)
def settings() -> Iterator[None]:
    thresholds = gc.get_threshold()
    gc.unfreeze()
    gc.set_threshold(*BEFORE)
    yield
    # Restore the state that conftest.py sets for all tests.
    gc.freeze()
    gc.set_threshold(*thresholds)


@pytest.mark.slow
def test_gc_freezes_existing_objects_and_raises_thresholds() -> None:
    with tamed_garbage_collector():
        assert gc.get_threshold() == GARBAGE_THRESHOLDS
        assert gc.get_freeze_count() > 1_000


def test_gc_settings_are_restored_after_error() -> None:
    with pytest.raises(KeyError), tamed_garbage_collector():
        raise KeyError
    assert gc.get_threshold() == BEFORE
    assert gc.get_freeze_count() == 0


@pytest.mark.slow
def test_nested_gc_context_keeps_outer_settings() -> None:
    with tamed_garbage_collector():
        with tamed_garbage_collector():
            pass
        assert gc.get_threshold() == GARBAGE_THRESHOLDS
        assert gc.get_freeze_count() > 1_000
    assert gc.get_freeze_count() == 0
