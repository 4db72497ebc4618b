"""Where the topics of a camera are, by the conventions of image_transport and image_proc."""

from __future__ import annotations

from collections.abc import Mapping

from swarm_consensus.composition.parameter import Value

# Where a picture is looked for if nothing is said, by `input` of inference_node.
PICTURES = {'image': 'image', 'compressed_image': 'image/compressed'}
# They stand behind the name of a picture.
_TRANSPORTS = ('compressed', 'compressedDepth', 'ffmpeg', 'theora', 'zstd')


def beside(picture: str, name: str) -> str:
    """Return the topic that stands beside a picture."""
    base, _, last = picture.rpartition('/')
    if last in _TRANSPORTS:
        base = base.rpartition('/')[0]
    return f'{base}/{name}' if base else name


def camera_info_topic(values: Mapping[str, Value]) -> str:
    """
    Return the topic with the calibration of the camera of an inference_node.

    :param values: parameters of the node, with or without those that have their defaults.
    """
    return str(values.get('places_camera_info') or beside(_picture(values), 'camera_info'))


def places_topic(values: Mapping[str, Value]) -> str:
    """Return the topic of its depth images, scans or point clouds; '' if `places` needs none."""
    defaults = {
        'depth': beside(_picture(values), 'depth/image_raw'),
        'scan': 'scan',
        'cloud': 'points',
    }
    default = defaults.get(str(values.get('places')))
    return str(values.get('places_topic') or default) if default else ''


def _picture(values: Mapping[str, Value]) -> str:
    return str(values.get('topic') or PICTURES[str(values.get('input', 'image'))])


def is_rectified(picture: str) -> bool:
    """Return whether the pictures of a topic are rectified."""
    return '_rect' in picture
