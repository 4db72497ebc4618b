"""The object tracking parameters of consensus_node, each declared once."""

from __future__ import annotations

from swarm_consensus.core.settings.parameter import Parameter

TRACK_PARAMETERS: tuple[Parameter, ...] = (
    Parameter(
        'tracks',
        False,
        'Track the objects that `detections_3d` reports, and publish the tracks on `tracks`.',
    ),
    Parameter(
        'objects',
        False,
        'Track objects as with `tracks`, share the tracks with the other robots, and publish the '
        'map of objects of all robots on `objects`. All robots need the same `map`, or '
        '`map_from_objects`.',
    ),
    Parameter(
        'map_from_objects',
        False,
        'For robots that have odometry and no localization: find the frame `map` by objects that '
        'several robots see, and publish `map` -> `odom` beside the odometry. Implies `objects`.',
    ),
    Parameter(
        'objects_subject',
        '',
        'Subject by which the swarm decides what each object is, as `<subject>/object_17`. Its '
        'labels are those of the detectors. Empty: `objects` has the likeliest label.',
    ),
    Parameter(
        'tracks_frame',
        '',
        'Fixed frame in which the tracks are. Empty: `map`, or `odom` while there is no map.',
    ),
    Parameter(
        'tracks_wait',
        0.5,
        'How long detections wait for their transform.',
        's',
        minimum=0.0,
        maximum=10.0,
    ),
    Parameter(
        'tracks_pose',
        'amcl_pose',
        'Topic with the covariance of the pose of this robot in that frame: '
        'PoseWithCovarianceStamped or Odometry.',
    ),
    Parameter(
        'tracks_pose_deviation',
        0.05,
        'Standard deviation of the position of this robot, if `tracks_pose` gives none.',
        'm',
        minimum=0.0,
        maximum=5.0,
    ),
    Parameter(
        'tracks_heading_deviation',
        0.02,
        'Standard deviation of the heading of this robot, if `tracks_pose` gives none.',
        'rad',
        minimum=0.0,
        maximum=3.0,
    ),
    Parameter(
        'tracks_place_deviation',
        0.05,
        'Standard deviation of places whose covariance is 0, as a share of the distance.',
        minimum=0.001,
        maximum=1.0,
    ),
    Parameter(
        'tracks_camera_info',
        [],
        'Topics with the calibration of the cameras whose pictures a detector gets. If an object '
        'should be in view and is not detected any more, its track ends. Empty: tracks of objects '
        'at rest never end.',
        element=str,
    ),
    Parameter(
        'tracks_range',
        5.0,
        'Up to this distance, an object in view of a camera is expected to be detected.',
        'm',
        minimum=0.1,
        maximum=1000.0,
    ),
    Parameter(
        'tracks_detected',
        0.9,
        'Probability that an object in view is detected.',
        minimum=0.01,
        maximum=0.999,
    ),
    Parameter(
        'tracks_existence_min',
        0.8,
        'A track is published only if its detections recur with at least this probability, which '
        'keeps out single false ones. The probability that its object exists can be lower.',
        minimum=0.0,
        maximum=0.999,
    ),
)
