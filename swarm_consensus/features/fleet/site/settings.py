"""The parameters of the site; all nodes that need the site declare the same ones."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Self

from swarm_consensus.core.base.parameter import DERIVED, Option
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.settings.consensus import FeatureSettings
from swarm_consensus.features.fleet.site.locations import (
    Location,
    SiteSource,
    area_from,
    location_from,
)
from swarm_consensus.features.fleet.site.shape import (
    RADIUS_MAX_M,
    RADIUS_MIN_M,
    RobotShape,
    footprint_from,
    shape_from,
)

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.site.site import Site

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
    content_absent: ClassVar[Mapping[str, str]] = {
        'site.map': 'none',
        'site.right_of_way': 'false',
        'site.footprint': 'none',
        'site.sizes': 'none',
        'site.no_parking': 'none',
    }

    map: Annotated[str, Option(file=True)] = ''
    """Nav2 map file (YAML) with the floor plan. Empty: the swarm has no site."""
    keepout: Annotated[str, Option(file=True)] = ''
    """Nav2 keepout mask (YAML) with the floor that robots must not enter."""
    graph: Annotated[str, Option(file=True)] = ''
    """Nav2 route graph (GeoJSON). Empty: the graph is computed from the map."""
    grey_is_floor: bool = False
    """Whether the grey of unexplored cells (205) is floor if the map's thresholds make it free."""
    robot_radius: Annotated[float, Option(RADIUS_MIN_M, RADIUS_MAX_M, 'm')] = 0.25
    """Radius of a circle that contains a robot. A robot's own `site` may override it."""
    footprint: str = ''
    """Outline of a robot as Nav2 writes it, `[[x, y], ...]` in metres; it replaces `robot_radius`.
    A robot's own `site` may override it."""
    sizes: tuple[str, ...] = ()
    """The robots with a size of their own, each as `<robot> <radius or footprint>`. It is derived
    from the `site` of each entry of `robots`; write it yourself only for guests."""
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
    """Named poses. In swarm.yaml, a mapping of names to `[x, y]`, `[x, y, yaw]` or `{at: [x, y],
    heading: 90 deg, charger: true}`; `parking: true` makes one a parking spot. As a node parameter,
    each is `<name> <x> <y> [heading <rad>] [charger] [parking]`."""
    no_parking: tuple[str, ...] = ()
    """Rectangles in which no robot parks. In swarm.yaml, a mapping of names to two opposite corners
    as `[x, y, x, y]`. As a node parameter, each is `<name> <x> <y> <x> <y>`."""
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

    def shapes(self) -> dict[str, RobotShape]:
        """Return each robot's own size, and that of the others under ''; or raise ValueError."""
        try:
            usual = footprint_from(self.footprint) if self.footprint else None
        except ValueError as error:
            raise ValueError(f'site.footprint: {error}') from None
        shapes = {'': usual or RobotShape(self.robot_radius)}
        for entry in self.sizes:
            robot, _, size = entry.strip().partition(' ')
            try:
                shape = shape_from(size)
            except ValueError as error:
                raise ValueError(f'site.sizes has "{entry}": {error}') from None
            if robot in shapes:
                raise ValueError(f'site.sizes has two sizes for "{robot}"')
            shapes[robot] = shape
        return shapes

    def source(self) -> SiteSource:
        """Return the inputs of the loader."""
        return SiteSource(
            map=self.map,
            keepout=self.keepout,
            graph=self.graph,
            grey_is_floor=self.grey_is_floor,
            margin_m=self.margin,
            locations=self.named(),
            no_parking=tuple(map(area_from, self.no_parking)),
            shapes=tuple(sorted(self.shapes().items())),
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
        from swarm_consensus.features.fleet.site.loading import checked_site

        return checked_site(self.source(), recorded)

    def loaded(self, recorded: object = None, *, robot: str = '') -> Self:
        """Return a copy that has `site`, as one robot uses it; see `load`."""
        site = self.load(recorded)
        return replace(self, built=site and site.for_robot(robot))

    @classmethod
    def for_robot(
        cls, values: Mapping[str, Any], policies: tuple[Policy, ...], has_keys: bool
    ) -> Self:
        """Also build the graph, so that the runtime's loop never has to."""
        return cls.from_values(values).loaded(values.get(RECORDED), robot=values['robot'])

    def compared_content(self) -> Mapping[str, str | float | tuple[str, ...]]:
        """Return the parts of the site, and whether right of way is on."""
        if self.site is None:
            return {}
        return self.site.parts() | {'site.right_of_way': str(self.right_of_way).lower()}


SITE_PARAMETERS = SiteSettings.parameters()
