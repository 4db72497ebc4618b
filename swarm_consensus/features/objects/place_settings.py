"""The inference_node parameters for locating detected objects, each declared once."""

from __future__ import annotations

from swarm_consensus.core.settings.parameter import Parameter

PLACE_PARAMETERS: tuple[Parameter, ...] = (
    Parameter(
        'places',
        'none',
        'How to find the places of detected objects, which are published on `detections_3d`. '
        '`depth`: by a depth image; `scan`: by a laser scan; `cloud`: by a point cloud; `ground`: '
        'the objects stand on the ground; `size`: their heights are known.',
        choices=('none', 'depth', 'scan', 'cloud', 'ground', 'size'),
    ),
    Parameter(
        'places_topic',
        '',
        'Topic of the depth image (raw or `compressedDepth`), scan or point cloud. Empty: '
        '`depth/image_raw` beside the picture, `scan` or `points`.',
    ),
    Parameter(
        'places_camera_info',
        '',
        'Topic with the calibration of the camera. Empty: `camera_info` beside the picture.',
    ),
    Parameter(
        'places_frame',
        '',
        'Frame of the robot with z up. Empty: `base_footprint`, or else `base_link`.',
    ),
    Parameter(
        'places_ground',
        0.0,
        'Height of the ground in that frame; negative if the frame is above the floor.',
        'm',
        minimum=-100.0,
        maximum=100.0,
    ),
    Parameter(
        'places_heights',
        [],
        'Heights of the objects, for `places: size`: `<label>=<m>`, as in `person=1.7`.',
        element=str,
    ),
    Parameter(
        'places_round',
        [],
        'Labels of round objects, which touch the ground under their middle, for `places: ground`.',
        element=str,
    ),
    Parameter(
        'places_depth_deviation',
        0.0025,
        'Standard deviation of the depth at 1 m. It grows with the square of the distance.',
        'm',
        minimum=0.0,
        maximum=1.0,
    ),
    Parameter(
        'places_camera_deviation',
        0.01,
        'Standard deviation of the direction in which the camera looks.',
        'rad',
        minimum=0.0,
        maximum=0.5,
    ),
    Parameter(
        'places_wait',
        0.5,
        'How long detections wait for the depth image, scan, cloud or transform that belongs to '
        'their image.',
        's',
        minimum=0.0,
        maximum=10.0,
    ),
)
