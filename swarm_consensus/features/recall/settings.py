"""
The parameters of a robot's memories.

The settings for one kind of memory are node parameters named `memory.<kind>.<key>`.
"""

from __future__ import annotations

from collections.abc import Set
from typing import Annotated

from swarm_consensus.core.settings.consensus import FeatureSettings
from swarm_consensus.core.settings.parameter import Option, SettingsGroup

YEARS_100 = 3_153_600_000.0


class KindRules(SettingsGroup):
    """Sharing and retention of one kind of memory."""

    shared: bool = True
    """Other robots may know them."""
    shared_with: tuple[str, ...] = ()
    """Only these robots may know them. Empty: all."""
    shared_after_ns: Annotated[int, Option(0.0, YEARS_100, 's')] = 0
    """Other robots may know only what is older than this."""
    private_area: Annotated[tuple[float, ...], Option(unit='m')] = ()
    """Other robots may not know what happened in this rectangle or at an unknown place: x and y of
    one corner in the frame of the map, then of the opposite one."""
    keep_ns: Annotated[int, Option(0.0, YEARS_100, 's')] = 0
    """Older ones are forgotten. 0: none is for its age."""

    def allows(self, robots: Set[str]) -> bool:
        """Return whether memories of this kind may be shared with all of the given robots."""
        return self.shared and (not self.shared_with or robots <= set(self.shared_with))


class RecallSettings(FeatureSettings):
    """Whether and how a robot stores memories."""

    memory: bool = False
    """Remember what happens and what programs note down, and answer `swarm recall`."""
    memory_model: str = ''
    """Language model that finds memories by what they mean: a folder, or a name on the Hugging Face
    hub such as `Xenova/all-MiniLM-L6-v2`. Empty: they are found by their words."""
    memory_camera: str = ''
    """Topic of a camera in `tracks_camera_info`, Image or CompressedImage. Memories of objects get
    a small picture from it. Empty: they have none."""
    memory_count_max: Annotated[int, Option(100, 10_000_000, 'memories')] = 100_000
    """Most memories. Beyond it, the oldest are forgotten."""
    memory_kinds: Annotated[tuple[str, ...], Option(entries=('memory', KindRules))] = ()
    """Kinds of memories with rules of their own; `memory.<kind>.<key>` has the rules of each."""


MEMORY_KIND_PARAMETERS = KindRules.parameters()


def memory_parameter_name(kind: str, key: str) -> str:
    """Return the consensus_node parameter name of a rule for one kind of memory."""
    return f'memory.{kind}.{key}'
