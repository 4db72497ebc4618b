"""
The parameters of a robot's memories, each declared once.

The settings for one kind of memory are node parameters named `memory.<kind>.<key>`.
"""

from __future__ import annotations

from swarm_consensus.core.settings.parameter import Parameter

YEARS_100 = 3_153_600_000.0

MEMORY_PARAMETERS: tuple[Parameter, ...] = (
    Parameter(
        'memory',
        False,
        'Remember what happens and what programs note down, and answer `swarm recall`.',
    ),
    Parameter(
        'memory_model',
        '',
        'Language model that finds memories by what they mean: a folder, or a name on the Hugging '
        'Face hub such as `Xenova/all-MiniLM-L6-v2`. Empty: they are found by their words.',
    ),
    Parameter(
        'memory_camera',
        '',
        'Topic of a camera in `tracks_camera_info`, Image or CompressedImage. Memories of objects '
        'get a small picture from it. Empty: they have none.',
    ),
    Parameter(
        'memory_count_max',
        100_000,
        'Most memories. Beyond it, the oldest are forgotten.',
        'memories',
        minimum=100,
        maximum=10_000_000,
    ),
    Parameter(
        'memory_kinds',
        [],
        'Kinds of memories with rules of their own; `memory.<kind>.<key>` has the rules of each.',
    ),
)

MEMORY_KIND_PARAMETERS: tuple[Parameter, ...] = (
    Parameter('shared', True, 'Other robots may know them.'),
    Parameter('shared_with', [], 'Only these robots may know them. Empty: all.'),
    Parameter(
        'shared_after',
        0.0,
        'Other robots may know only what is older than this.',
        's',
        minimum=0.0,
        maximum=YEARS_100,
    ),
    Parameter(
        'private_area',
        [],
        'Other robots may not know what happened in this rectangle or at an unknown place: x and y '
        'of one corner in the frame of the map, then of the opposite one.',
        'm',
        element=float,
    ),
    Parameter(
        'keep',
        0.0,
        'Older ones are forgotten. 0: none is for its age.',
        's',
        minimum=0.0,
        maximum=YEARS_100,
    ),
)


def memory_parameter_name(kind: str, key: str) -> str:
    """Return the consensus_node parameter name of a rule for one kind of memory."""
    return f'memory.{kind}.{key}'
