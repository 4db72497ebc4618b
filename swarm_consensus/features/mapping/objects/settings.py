"""The object tracking parameters of consensus_node."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any

from swarm_consensus.core.base.parameter import Option
from swarm_consensus.core.settings.consensus import FeatureSettings


class ObjectSettings(FeatureSettings):
    """Object tracking and the shared object map."""

    tracks: bool = False
    """Track the objects that `detections_3d` reports, and publish the tracks on `tracks`."""
    objects: bool = False
    """Track objects as with `tracks`, share the tracks with the other robots, and publish the
    shared object map on `objects`. All robots need the same `map`, or `map_from_objects`."""
    map_from_objects: bool = False
    """For robots with odometry but no localization: estimate the frame `map` from objects that
    several robots see, and publish `map` -> `odom` alongside the odometry. Implies `objects`."""
    objects_subject: str = ''
    """Subject that decides the label of each object, as `<subject>/object_17`. Its labels are those
    of the detectors. Empty: `objects` reports the most likely label."""
    tracks_frame: str = ''
    """Fixed frame of the tracks. Empty: `map`, or `odom` while there is no map."""
    tracks_wait: Annotated[float, Option(0.0, 10.0, 's')] = 0.5
    """How long detections wait for their transform."""
    tracks_pose: str = 'amcl_pose'
    """Topic with the covariance of the pose of this robot in that frame: PoseWithCovarianceStamped
    or Odometry."""
    tracks_pose_deviation: Annotated[float, Option(0.0, 5.0, 'm')] = 0.05
    """Standard deviation of the position of this robot, if `tracks_pose` gives none."""
    tracks_heading_deviation: Annotated[float, Option(0.0, 3.0, 'rad')] = 0.02
    """Standard deviation of the heading of this robot, if `tracks_pose` gives none."""
    tracks_place_deviation: Annotated[float, Option(0.001, 1.0)] = 0.05
    """Standard deviation of detected positions whose covariance is 0, as a fraction of the
    distance."""
    tracks_camera_info: tuple[str, ...] = ()
    """Calibration topics of the cameras that feed a detector. A track ends if its object should be
    in view and is no longer detected. Empty: tracks of stationary objects never end."""
    tracks_range: Annotated[float, Option(0.1, 1000.0, 'm')] = 5.0
    """Up to this distance, an object in view of a camera is expected to be detected."""
    tracks_detected: Annotated[float, Option(0.01, 0.999)] = 0.9
    """Probability that an object in view is detected."""
    tracks_existence_min: Annotated[float, Option(0.0, 0.999)] = 0.8
    """A track is published only if its detections recur with at least this probability, which
    filters out isolated false detections. The probability that its object exists can be lower."""

    @classmethod
    def final_subjects(cls, values: Mapping[str, Any]) -> tuple[str, ...]:
        """Return the `objects_subject`, since an object keeps its label while nobody looks."""
        subject = values.get('objects_subject')
        return (subject,) if subject else ()

    @property
    def shares_objects(self) -> bool:
        """Return whether the robots share an object map."""
        return self.objects or self.map_from_objects
