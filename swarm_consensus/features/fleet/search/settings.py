"""The parameters of consensus_node for searches and second looks."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Self

from swarm_consensus.core.base.graph.topic_names import validate_topic
from swarm_consensus.core.base.parameter import Option
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.settings.consensus import FeatureSettings

# The upper limit of `second_look_budget`: one look a second.
BUDGET_MAX = 3600
# The upper limit of `second_look_views`.
VIEWS_MAX = 12


def can_look(values: Mapping[str, Any]) -> bool:
    """Return whether a robot's objects are in the frame of a site."""
    return bool(values.get('site_map') and values['objects'] and not values['map_from_objects'])


class SearchSettings(FeatureSettings):
    """Searches and second looks."""

    second_look: bool = False
    """Send idle robots to look at uncertain objects from new angles. Needs `site` and `objects`.
    See search.md."""
    second_look_confidence: Annotated[float, Option(0.5, 0.98)] = 0.9
    """An object is uncertain while the probability of its label is below this."""
    second_look_views: Annotated[int, Option(1, VIEWS_MAX)] = 5
    """Looks at one object after which the swarm asks a person."""
    second_look_budget: Annotated[int, Option(1, BUDGET_MAX)] = 120
    """Most second looks of the whole swarm in any hour."""
    second_look_timeout: Annotated[float, Option(10.0, 86400.0, 's')] = 900.0
    """Time after which the swarm asks a person, even if no robot was free to look."""
    second_look_camera: str = ''
    """Image or CompressedImage topic of a camera in `tracks_camera_info`, for the images that the
    person gets. swarm.yaml sets it to that of the first detector with `places`."""
    search_scan: str = 'scan'
    """LaserScan topic that shows the obstacles which hide floor from the camera. Empty: only walls,
    known objects and robots count."""

    @classmethod
    def for_robot(
        cls, values: Mapping[str, Any], policies: tuple[Policy, ...], has_keys: bool
    ) -> Self:
        """Also check what a second look needs."""
        self = cls.from_values(values)
        if self.second_look and not can_look(values):
            raise ValueError(
                'second_look needs a `site`, `objects: true`, and a localization on the map of '
                'the site instead of `map_from_objects`'
            )
        validate_topic('second_look_camera', self.second_look_camera)
        validate_topic('search_scan', self.search_scan)
        return self
