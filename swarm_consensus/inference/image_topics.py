"""Camera topic names, following the conventions of image_transport and image_proc."""

from __future__ import annotations

from collections.abc import Mapping

from swarm_consensus.core.base.parameter import Value

# Default image topic for each `input` of inference_node.
PICTURES = {'image': 'image', 'compressed_image': 'image/compressed'}
# Transport suffixes of an image topic.
_TRANSPORTS = ('compressed', 'compressedDepth', 'ffmpeg', 'theora', 'zstd')


def beside(picture: str, name: str) -> str:
    """Return the topic `name` in the same namespace as an image topic."""
    base, _, last = picture.rpartition('/')
    if last in _TRANSPORTS:
        base = base.rpartition('/')[0]
    return f'{base}/{name}' if base else name


def camera_info_topic(values: Mapping[str, Value]) -> str:
    """
    Return the camera calibration topic of an inference_node.

    :param values: parameters of the node; defaults may be omitted.
    """
    return str(values.get('places_camera_info') or beside(image_topic(values), 'camera_info'))


def places_topic(values: Mapping[str, Value]) -> str:
    """Return a node's depth image, scan or point cloud topic; '' if `places` needs none."""
    defaults = {
        'depth': beside(image_topic(values), 'depth/image_raw'),
        'scan': 'scan',
        'cloud': 'points',
    }
    default = defaults.get(str(values.get('places')))
    return str(values.get('places_topic') or default) if default else ''


def image_topic(values: Mapping[str, Value]) -> str:
    """Return the image topic of an inference_node."""
    return str(values.get('topic') or PICTURES[str(values.get('input', 'image'))])


def is_rectified(picture: str) -> bool:
    """Return whether a topic carries rectified images."""
    return '_rect' in picture
