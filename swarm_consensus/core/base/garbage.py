"""Garbage collector and heap tuning for programs that run robots."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
import gc

# Thresholds for `gc.set_threshold`. The first bounds the pause (about 7 ms) and the memory held by
# cyclic garbage (a few MB). It exceeds the object count of a few thousand in-flight proposals; with
# a lower value these short-lived objects are scanned repeatedly, which costs 1.6 us per commit on
# each robot. The oldest generation is almost never collected.
GARBAGE_THRESHOLDS = (50_000, 10, 1_000)
# Parameters of glibc's mallopt.
_M_TRIM_THRESHOLD = -1
_M_MMAP_THRESHOLD = -3
# Above a camera image, whose buffer is faster to reuse than to map.
_LARGE_BYTES = 8 << 20


def release_free_memory() -> None:
    """Return the free pages of the C heap to the kernel; glibc keeps them after a peak."""
    import ctypes

    if (trim := getattr(ctypes.CDLL(None), 'malloc_trim', None)) is not None:
        trim(0)


def unmap_large_buffers() -> None:
    """
    From now on, make glibc return each large buffer to the kernel when it is freed.

    By default it keeps freed buffers of up to 32 MiB, separately for each thread. Every copy of a
    large request would then stay in memory.
    """
    set_heap_thresholds(mmap_bytes=_LARGE_BYTES, trim_bytes=_LARGE_BYTES)


def set_heap_thresholds(*, mmap_bytes: int, trim_bytes: int) -> None:
    """
    Tell glibc when to return freed memory to the kernel; other C libraries are left as they are.

    :param mmap_bytes: a buffer of this size is mapped separately, and unmapped when it is freed.
    :param trim_bytes: a heap shrinks once this much is free at its end.
    """
    import ctypes

    if (set_option := getattr(ctypes.CDLL(None), 'mallopt', None)) is not None:
        set_option(_M_MMAP_THRESHOLD, mmap_bytes)
        set_option(_M_TRIM_THRESHOLD, trim_bytes)


@contextmanager
def paused_garbage_collector() -> Iterator[None]:
    """Disable cycle collection during imports, whose objects are all long-lived."""
    enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if enabled:
            gc.enable()


@contextmanager
def tamed_garbage_collector() -> Iterator[None]:
    """
    Tune the cycle collector so that it does not dominate the CPU time.

    The log and its state consist of hundreds of thousands of long-lived objects without cycles.
    With Python's defaults, rescanning them takes half of a loaded robot's CPU. Objects that exist
    on entry are frozen until exit, when all settings are restored. If calls are nested, the outer
    one unfreezes.
    """
    thresholds = gc.get_threshold()
    # Python can only unfreeze everything. If objects are already frozen, as in a fork server, do
    # not freeze newer ones: they include the DDS participant and must be collectable at exit.
    frozen = gc.get_freeze_count()
    if not frozen:
        gc.collect()
        gc.freeze()
    gc.set_threshold(*GARBAGE_THRESHOLDS)
    try:
        yield
    finally:
        gc.set_threshold(*thresholds)
        if not frozen:
            gc.unfreeze()
