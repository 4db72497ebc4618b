"""
The parameters of a robot's memories.

The settings for one kind of memory are node parameters named `memory.<kind>.<key>`.
"""

from __future__ import annotations

from collections.abc import Set
from typing import Annotated

from swarm_consensus.core.base.parameter import Option, SettingsGroup
from swarm_consensus.core.settings.consensus import FeatureSettings

YEARS_100 = 3_153_600_000.0
BYTES_MAX = 512 << 20


class KindRules(SettingsGroup):
    """Sharing and retention of one kind of memory."""

    shared: bool = True
    """Share memories of this kind with other robots."""
    shared_with: tuple[str, ...] = ()
    """Share them only with these robots. Empty: all."""
    shared_after_ns: Annotated[int, Option(0.0, YEARS_100, 's')] = 0
    """Minimum age before a memory is shared."""
    private_area: Annotated[tuple[float, ...], Option(unit='m')] = ()
    """Memories from this rectangle, or without a position, are not shared: x and y of two opposite
    corners in the map frame."""
    keep_ns: Annotated[int, Option(0.0, YEARS_100, 's')] = 0
    """Age after which a memory is deleted. 0: no limit."""

    def allows(self, robots: Set[str]) -> bool:
        """Return whether memories of this kind may be shared with all of the given robots."""
        return self.shared and (not self.shared_with or robots <= set(self.shared_with))


class RecallSettings(FeatureSettings):
    """Whether and how a robot stores memories."""

    memory: bool = False
    """Store events and notes from programs as memories, and answer `swarm recall`."""
    memory_model: str = ''
    """Embedding model for semantic search: a directory, or a name on the Hugging Face hub such as
    `Xenova/all-MiniLM-L6-v2`. Empty: keyword search."""
    memory_camera: str = ''
    """Topic of a camera in `tracks_camera_info`, Image or CompressedImage, from which memories of
    objects get a thumbnail. Empty: no thumbnails."""
    memory_count_max: Annotated[int, Option(100, 10_000_000, 'memories')] = 100_000
    """Maximum number of automatic memories, and separately of notes; the oldest are deleted."""
    memory_bytes_max: Annotated[int, Option(1_000_000, 1_000_000_000_000, 'bytes')] = BYTES_MAX
    """Maximum size of the memories on disk: half for automatic memories, and half for notes."""
    memory_kinds: Annotated[tuple[str, ...], Option(entries=('memory', KindRules))] = ()
    """Kinds of memories with their own rules; `memory.<kind>.<key>` sets the rules of each."""


MEMORY_KIND_PARAMETERS = KindRules.parameters()


def memory_parameter_name(kind: str, key: str) -> str:
    """Return the consensus_node parameter name of a rule for one kind of memory."""
    return f'memory.{kind}.{key}'
