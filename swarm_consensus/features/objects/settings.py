"""The object tracking parameters of consensus_node."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.settings.consensus import FeatureSettings
from swarm_consensus.core.settings.parameter import Option


class ObjectSettings(FeatureSettings):
    """Object tracking and the shared object map."""

    tracks: bool = False
    """Track the objects that `detections_3d` reports, and publish the tracks on `tracks`."""
    objects: bool = False
    """Track objects as with `tracks`, share the tracks with the other robots, and publish the map
    of objects of all robots on `objects`. All robots need the same `map`, or `map_from_objects`."""
    map_from_objects: bool = False
    """For robots that have odometry and no localization: find the frame `map` by objects that
    several robots see, and publish `map` -> `odom` beside the odometry. Implies `objects`."""
    objects_subject: str = ''
    """Subject by which the swarm decides what each object is, as `<subject>/object_17`. Its labels
    are those of the detectors. Empty: `objects` has the likeliest label."""
    tracks_frame: str = ''
    """Fixed frame in which the tracks are. Empty: `map`, or `odom` while there is no map."""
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
    """Standard deviation of places whose covariance is 0, as a share of the distance."""
    tracks_camera_info: tuple[str, ...] = ()
    """Topics with the calibration of the cameras whose pictures a detector gets. If an object
    should be in view and is not detected any more, its track ends. Empty: tracks of objects at rest
    never end."""
    tracks_range: Annotated[float, Option(0.1, 1000.0, 'm')] = 5.0
    """Up to this distance, an object in view of a camera is expected to be detected."""
    tracks_detected: Annotated[float, Option(0.01, 0.999)] = 0.9
    """Probability that an object in view is detected."""
    tracks_existence_min: Annotated[float, Option(0.0, 0.999)] = 0.8
    """A track is published only if its detections recur with at least this probability, which keeps
    out single false ones. The probability that its object exists can be lower."""

    @property
    def shares_objects(self) -> bool:
        """Return whether the robots share an object map."""
        return self.objects or self.map_from_objects
