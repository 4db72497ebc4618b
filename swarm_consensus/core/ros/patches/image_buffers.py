"""Makes glibc reuse the buffers of camera images, instead of mapping new pages for each one."""

from __future__ import annotations

from swarm_consensus.core.base.garbage import set_heap_thresholds
from swarm_consensus.core.ros.patches.catalog import IMAGE_BUFFERS

# The largest values that glibc chooses by itself. It keeps twice the largest buffer that it has
# freed, but rclpy takes each message through three buffers of that size.
_MMAP_BYTES = 32 << 20
_TRIM_BYTES = 64 << 20


def keep_image_buffers() -> None:
    """From now on, keep up to 64 MiB of freed memory at the end of each heap of this process."""
    if IMAGE_BUFFERS.is_enabled:
        set_heap_thresholds(mmap_bytes=_MMAP_BYTES, trim_bytes=_TRIM_BYTES)
