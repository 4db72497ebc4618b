"""Finds the plugins of controller_server that the goals of `route_driver` select."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.features.fleet.routes.finding_kinds import NAV2_ASSUMPTION, NAV2_PLUGIN_UNKNOWN
from swarm_consensus.features.fleet.routes.nav2_check.sections import (
    DrivingSettings,
    Nav2Part,
    Nav2Section,
)

PURE_PURSUIT = 'nav2_regulated_pure_pursuit_controller::RegulatedPurePursuitController'
MPPI = 'nav2_mppi_controller::MPPIController'
ROTATION_SHIM = 'nav2_rotation_shim_controller::RotationShimController'
# The parameters that this module reads.
PLUGIN_NAMES = (
    'controller_plugins',
    'goal_checker_plugins',
    'progress_checker_plugins',
    'path_handler_plugins',
    'plugin',
    'primary_controller',
)


class PluginSelection:
    """
    The plugins in use.

    :ivar parts: the section of each; a plugin that is unknown or not selected is missing.
    :ivar findings: why one is missing.
    :raises UnreadParameterError: the server has not loaded its plugins.
    """

    def __init__(self, server: Nav2Section, driver: DrivingSettings) -> None:
        self.parts: dict[Nav2Part, Nav2Section] = {}
        self.findings: list[Finding] = []
        self._server = server
        self._driver = driver
        if controller := self._select('controller'):
            self.parts.update(self._controller_parts(controller))
        if goal_checker := self._select('goal_checker'):
            self.parts[Nav2Part.GOAL_CHECKER] = goal_checker
        if progress_checker := self._select('progress_checker'):
            self.parts[Nav2Part.PROGRESS_CHECKER] = progress_checker

    def _select(self, kind: str) -> Nav2Section | None:
        """Choose as the server does: an id may be empty only if there is one plugin of its kind."""
        loaded = self._server.get(f'{kind}_plugins', list)
        plugin_id = self._driver.plugin_ids[f'{kind}_id']
        if plugin_id in loaded:
            return self._server.below(plugin_id)
        if not plugin_id and len(loaded) == 1:
            return self._server.below(loaded[0])
        names = ', '.join(map(str, loaded))
        text = (
            f'route_driver.{kind}_id is "{plugin_id}", but {self._server.node} has '
            f'{kind}_plugins = [{names}], so every path fails'
        )
        fix = f'set route_driver.{kind}_id in swarm.yaml to one of these plugins'
        self.findings.append(NAV2_PLUGIN_UNKNOWN.finding(text, fix, Severity.ERROR))
        return None

    def _controller_parts(self, section: Nav2Section) -> Iterator[tuple[Nav2Part, Nav2Section]]:
        name = 'plugin'
        if section.get(name, str) == ROTATION_SHIM:
            # The shim shares its section with the controller; Lyrical gives that its own.
            if section.has('primary_controller.plugin'):
                section = section.below('primary_controller')
            else:
                name = 'primary_controller'
        plugin = section.get(name, str)
        if plugin == PURE_PURSUIT:
            yield Nav2Part.PURE_PURSUIT, section
        elif plugin == MPPI:
            yield Nav2Part.MPPI, section
            yield Nav2Part.MPPI_PATH, self._path_handler() or section
        else:
            label = section.prefix + name
            text = (
                f'{section.node} has {label} = {plugin}, '
                'so it is unknown how closely the robot keeps to its path'
            )
            fix = f'set {label} to {PURE_PURSUIT} or {MPPI}'
            self.findings.append(NAV2_ASSUMPTION.finding(text, fix))

    def _path_handler(self) -> Nav2Section | None:
        """Return the path handler, which exists since Lyrical."""
        if not self._server.has('path_handler_plugins'):
            return None
        return self._server.below(self._server.get('path_handler_plugins[0]', str))
