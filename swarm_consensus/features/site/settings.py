"""The parameters of the site; all nodes that need the site declare the same ones."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Self

from swarm_consensus.core.base.parameter import DERIVED, Option
from swarm_consensus.core.decisions.policy import Policy
from swarm_consensus.core.settings.consensus import FeatureSettings
from swarm_consensus.features.site.locations import Location, SiteSource, location_from

if TYPE_CHECKING:
    from swarm_consensus.features.site.site import Site

# A recording keeps the content of the site's files under this key of its settings.
RECORDED = 'site_content'
# With right of way, a robot may be half of this from its path, even if the margin is smaller.
MARGIN_MIN_M = 0.2
# The default gives each of two robots 0.1 m for tracking, and three times a localization error of
# 0.05 m.
MARGIN_M = 0.5
TRACKING_M = 0.1


class SiteSettings(FeatureSettings):
    """The files of the site, the size of the robots, and the locations."""

    prefix: ClassVar[str] = 'site_'
    content_absent: ClassVar[Mapping[str, str]] = {'site.map': 'none', 'site.right_of_way': 'false'}

    map: Annotated[str, Option(file=True)] = ''
    """Nav2 map file (YAML) with the floor plan. Empty: the swarm has no site."""
    keepout: Annotated[str, Option(file=True)] = ''
    """Nav2 keepout mask (YAML) with the floor that robots must not enter."""
    graph: Annotated[str, Option(file=True)] = ''
    """Nav2 route graph (GeoJSON). Empty: the graph is computed from the map."""
    robot_radius: Annotated[float, Option(0.01, 10.0, 'm')] = 0.25
    """Radius of a circle that contains the largest robot."""
    margin: Annotated[float, Option(0.0, 10.0, 'm')] = MARGIN_M
    """Gap between robots on neighbouring waypoints, for errors of tracking and localization.
    Each robot has half of it, and more while its localization is uncertain."""
    margin_min: Annotated[float, Option(0.0, 10.0, 'm')] = 0.0
    """With right of way: a robot whose covariance allows it holds floor for this smaller margin,
    but at least 0.2 m. 0: never less than `margin`."""
    tracking_error: Annotated[float, Option(0.0, 5.0, 'm')] = TRACKING_M
    """With right of way: how far a robot's controller leaves its path."""
    uncertainty_max: Annotated[float, Option(0.01, 4.0, 'm')] = 1.5
    """With right of way: a robot whose position has a larger standard deviation is lost, and
    stands."""
    locations: tuple[str, ...] = ()
    """Named poses. In swarm.yaml, a mapping of names to `[x, y]` or `{at: [x, y], heading: 90 deg,
    charger: true}`. As a node parameter, each is `<name> <x> <y> [heading <rad>] [charger]`."""
    right_of_way: bool = False
    """Whether the robots agree on their routes in the log. See routes.md."""
    dock_distance: Annotated[float, Option(-1.2, 1.2, 'm')] = 0.0
    """How far a robot drives from a charger's location along its heading to dock; negative for
    backwards. With right of way, the robot holds that floor. See charging.md."""
    # A `Site`; that class needs SciPy, which robots without a site do not import.
    built: Annotated[Any, DERIVED] = None

    @property
    def site(self) -> Site | None:
        """Return the site of settings that come from `loaded`; None if the swarm has no site."""
        site: Site | None = self.built
        return site

    def named(self) -> tuple[Location, ...]:
        """Return the locations without reading the map; raise ValueError if one is invalid."""
        if self.site is not None:
            return self.site.locations
        found = tuple(location_from(each) for each in self.locations)
        for name, count in Counter(each.name for each in found).items():
            if count > 1:
                raise ValueError(f'duplicate location "{name}"')
        return found

    def source(self) -> SiteSource:
        """Return the inputs of the loader."""
        return SiteSource(
            map=self.map,
            keepout=self.keepout,
            graph=self.graph,
            robot_radius_m=self.robot_radius,
            margin_m=self.margin,
            locations=self.named(),
        )

    def load(self, recorded: object = None) -> Site | None:
        """
        Read and check the site; None if there is none. The first build of a graph takes seconds.

        :param recorded: the result of `content_of`, to use instead of the files.
        :raises ValueError: the site is invalid; the message names the cause and the place.
        """
        if not self.map:
            if self.keepout or self.graph or self.locations or self.right_of_way:
                raise ValueError('site_map is missing; give the Nav2 map file of the site')
            return None
        from swarm_consensus.features.site.loading import checked_site

        return checked_site(self.source(), recorded)

    def loaded(self, recorded: object = None) -> Self:
        """Return a copy that has `site`; see `load`."""
        return replace(self, built=self.load(recorded))

    @classmethod
    def for_robot(
        cls, values: Mapping[str, Any], policies: tuple[Policy, ...], has_keys: bool
    ) -> Self:
        """Also build the graph, so that the runtime's loop never has to."""
        return cls.from_values(values).loaded(values.get(RECORDED))

    def compared_content(self) -> Mapping[str, str | float | tuple[str, ...]]:
        """Return the parts of the site, and whether right of way is on."""
        if self.site is None:
            return {}
        return self.site.parts() | {'site.right_of_way': str(self.right_of_way).lower()}


SITE_PARAMETERS = SiteSettings.parameters()
