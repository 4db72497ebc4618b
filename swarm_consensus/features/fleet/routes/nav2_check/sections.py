"""The parameters of Nav2's nodes, and the settings of `route_driver` that they must fit."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum, auto
import fnmatch
from typing import Any, TypeVar

from swarm_consensus.features.fleet.routes.driving import legs
from swarm_consensus.features.fleet.site.shape import RobotShape

AMCL = 'amcl'
CONTROLLER_SERVER = 'controller_server'
LOCAL_COSTMAP = 'local_costmap/local_costmap'
VELOCITY_SMOOTHER = 'velocity_smoother'
NODES = (AMCL, CONTROLLER_SERVER, LOCAL_COSTMAP, VELOCITY_SMOOTHER)

# The suffix of a name that means the first element of a list: the forward axis of a velocity.
FIRST = '[0]'
# The prefix of a name that means this parameter of every plugin that declares it.
ANY_PLUGIN = '*.'
# No valid value is larger, and products of such values stay finite.
_NUMBER_MAX = 1e9
# MPPI declares its defaults in single precision, so 0.05 arrives as 0.0500000007.
_DIGITS = 6

# The values of one node, by their full names.
NodeValues = Mapping[str, object]
ValueT = TypeVar('ValueT')


class UnreadParameterError(Exception):
    """A parameter is missing or invalid. The message has the form `<what>: <why>`."""


class Nav2Part(Enum):
    """A node, or a plugin of controller_server."""

    AMCL = auto()
    SERVER = auto()
    PURE_PURSUIT = auto()
    MPPI = auto()
    # The plugin that prunes MPPI's path; before Lyrical, that is MPPI itself.
    MPPI_PATH = auto()
    GOAL_CHECKER = auto()
    PROGRESS_CHECKER = auto()
    COSTMAP = auto()
    SMOOTHER = auto()


@dataclass(frozen=True, slots=True)
class Nav2Section:
    """
    The parameters of a node, or those of one plugin in it.

    The methods that return a value raise `UnreadParameterError` if it is missing or invalid.

    :param prefix: the plugin's id and a dot; '' for the node.
    """

    node: str
    values: NodeValues
    prefix: str = ''

    def below(self, plugin_id: str) -> Nav2Section:
        """Return the section of a plugin."""
        return Nav2Section(self.node, self.values, f'{self.prefix}{plugin_id}.')

    def has(self, name: str) -> bool:
        """Return whether the node declares a parameter."""
        return self.prefix + name in self.values

    def matching(self, name: str) -> list[str]:
        """Return the names for which a name with `ANY_PLUGIN` stands; any other name as it is."""
        if not name.startswith(ANY_PLUGIN):
            return [name]
        declared = fnmatch.filter(self.values, self.prefix + name)
        return [full_name.removeprefix(self.prefix) for full_name in declared]

    def get(self, name: str, kind: type[ValueT]) -> ValueT:
        """Return a value of the given type."""
        found = self._raw(name)
        if not isinstance(found, kind):
            raise self.invalid(name)
        return found

    def number(self, name: str) -> float:
        """Return a finite number; an integer stays one."""
        found = self._raw(name)
        if not isinstance(found, int | float) or not abs(found) <= _NUMBER_MAX:
            raise self.invalid(name)
        return round(found, _DIGITS)

    def invalid(self, name: str) -> UnreadParameterError:
        """Return the error for a value that cannot be used."""
        return self._error(name, 'its value is invalid')

    def _raw(self, name: str) -> Any:
        declared = name.removesuffix(FIRST)
        if not self.has(declared):
            raise self._error(declared, 'it is not declared')
        found = self.values[self.prefix + declared]
        if name == declared:
            return found
        if not isinstance(found, list) or not found:
            raise self.invalid(declared)
        return found[0]

    def _error(self, name: str, why: str) -> UnreadParameterError:
        return UnreadParameterError(f'{self.prefix}{name} in {self.node}: {why}')


@dataclass(frozen=True, slots=True)
class DrivingSettings:
    """
    The settings of `route_driver` with which Nav2 must agree.

    :param spacing_m: the distance between the poses of its paths.
    :param plugin_ids: its settings `controller_id`, `goal_checker_id` and `progress_checker_id`.
    """

    speed_mps: float
    spacing_m: float
    shape: RobotShape
    plugin_ids: Mapping[str, str]

    @classmethod
    def from_values(cls, values: Mapping[str, Any], shape: RobotShape) -> DrivingSettings:
        """Return the settings, given the parameters of `route_driver` and its robot's size."""
        ids = ('controller_id', 'goal_checker_id', 'progress_checker_id')
        return cls(
            speed_mps=values['speed'],
            spacing_m=legs.spacing_m(values['speed']),
            shape=shape,
            plugin_ids={name: values[name] for name in ids},
        )


@dataclass(frozen=True, slots=True)
class Nav2Setup:
    """
    One robot's Nav2, as the rules see it.

    :param parts: the parts that are in use and could be read.
    """

    driver: DrivingSettings
    parts: Mapping[Nav2Part, Nav2Section]

    def horizon_m(self) -> float:
        """Return how far MPPI looks ahead at its top speed; 0 with another controller."""
        mppi = self.parts.get(Nav2Part.MPPI)
        if mppi is None:
            return 0.0
        horizon_s = mppi.number('time_steps') * mppi.number('model_dt')
        return round(horizon_s * mppi.number('vx_max'), _DIGITS)
