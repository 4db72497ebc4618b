"""Panel for the floor plan, poses, routes, objects and radio links."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from aiohttp import web

from swarm_consensus.core.base.geometry.occupancy import Rectangle
from swarm_consensus.views.console.panel import Collections, Panel, PanelContext
from swarm_consensus.views.console.responses import refusal
from swarm_consensus.views.console.scene import SimulationScene
from swarm_consensus.views.fleet_map.floor import floor_of_walls
from swarm_consensus.views.fleet_map.state import FleetMap
from swarm_consensus.views.values import SwarmView

if TYPE_CHECKING:
    from rclpy.node import Node

FOLLOW_S = 1.0


class MapPanel(Panel):
    """Serves the floor plan, poses, routes, objects and radio links."""

    def __init__(self, context: PanelContext) -> None:
        super().__init__(context)
        self._fleet = FleetMap(context.map_options.frame, context.map_options.floor)
        self._walls: tuple[Rectangle, ...] = ()

    def listen(self, node: Node) -> None:
        from swarm_consensus.views.live.map_topics import MapTopics

        context = self.context
        topics = MapTopics(node, self._fleet, context.map_options)

        def follow() -> None:
            view = context.last_view
            if view is None or not context.watched:
                topics.pause()
                return
            spaces = {row.robot: context.source.namespace_of(row.robot) for row in view.robots}
            known = {robot: namespace for robot, namespace in spaces.items() if namespace}
            topics.follow(known, self._fleet.frame(view))

        node.create_timer(FOLLOW_S, follow)

    def simulate(self, scene: SimulationScene) -> None:
        if scene.floor is not None:
            self._fleet.floor = scene.floor
        elif scene.walls != self._walls:
            self._walls = scene.walls
            self._fleet.floor = floor_of_walls(scene.walls) if scene.walls else None
        now_s = time.monotonic()
        for robot, (x, y, yaw) in scene.poses.items():
            self._fleet.tell_pose(robot, (x, y), yaw, now_s)
            self._fleet.tell_route(robot, scene.routes.get(robot, ()), now_s)

    def collections(self, view: SwarmView) -> Collections:
        return self._fleet.collections(view, time.monotonic())

    def routes(self) -> list[web.RouteDef]:
        return [web.get('/api/floor.png', self._floor)]

    async def _floor(self, _: web.Request) -> web.Response:
        floor = self._fleet.floor
        if floor is None:
            raise refusal(web.HTTPNotFound, 'there is no floor plan')
        return web.Response(body=floor.png, content_type='image/png')
