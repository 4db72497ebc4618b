"""Services, action and topic of missions in consensus_node."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

from rclpy.action import ActionServer, GoalResponse
from rclpy.event_handler import PublisherEventCallbacks, QoSPublisherMatchedInfo

from swarm_consensus.action import RunMission
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.ros.managed import StartError
from swarm_consensus.core.ros.node.node_part import LazyPart, PartContext
from swarm_consensus.core.ros.qos import REQUESTS, reliable_qos
from swarm_consensus.features.fleet.missions.node import EVENTS_KEY, GOALS_DIRECTORY
from swarm_consensus.msg import MissionState
from swarm_consensus.srv import ChangeMission, ListMissions, QueryMission

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.missions.node.services import MissionServices

EVENTS_DEPTH = 1000


class MissionInterface(LazyPart['MissionServices']):
    """Creates the entities, and loads `MissionServices` on first use."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._serve(ChangeMission, 'change_mission', self._forward(lambda part: part.on_change))
        self._serve(QueryMission, 'query_mission', self._forward(lambda part: part.on_query))
        self._serve(ListMissions, 'list_missions', self._forward(lambda part: part.on_list))
        # Publish only while there are subscribers, since every mission step is an event.
        self._listened = False
        self._events = self._advertise(
            MissionState,
            'mission_events',
            reliable_qos(EVENTS_DEPTH),
            event_callbacks=PublisherEventCallbacks(matched=self._on_matched),
        )
        action = ActionServer(
            self._node,
            RunMission,
            'run_mission',
            self._forward(lambda part: part.on_run),
            callback_group=self._group,
            goal_service_qos_profile=REQUESTS,
            result_service_qos_profile=REQUESTS,
            goal_callback=self._on_goal,
            cancel_callback=lambda goal: self.load().on_cancel(goal),
        )
        self._destroyers.append(action.destroy)
        if any(context.values[name] for name in ('missions', 'activities', 'harmless_activities')):
            try:
                self.load()
            except StartError:
                self.destroy()
                raise

    def create(self) -> MissionServices:
        """Import and create the services."""
        from swarm_consensus.features.fleet.missions.node.services import MissionServices

        return MissionServices(self._context, self._events)

    def begin(self, driver: Driver) -> None:
        """Watch all missions if the topic has a subscriber."""
        super().begin(driver)
        if self._listened:
            self._update_watch(driver)

    def runtime_arguments(self, folder: Path, incarnation: int) -> dict[str, Any]:
        """Also load the services if an earlier boot may have left action goals running."""
        if (folder / GOALS_DIRECTORY).exists():
            self.load()
        return super().runtime_arguments(folder, incarnation)

    def _on_goal(self, _request: RunMission.Goal) -> GoalResponse:
        return GoalResponse.REJECT if self._driver is None else GoalResponse.ACCEPT

    def _on_matched(self, info: QoSPublisherMatchedInfo) -> None:
        before = self._listened
        self._listened = info.current_count > 0
        if self._driver is not None and before != self._listened:
            self._update_watch(self._driver)

    def _update_watch(self, driver: Driver) -> None:
        from swarm_consensus.features.fleet.missions import messages

        driver.put(
            messages.MissionWatchRequest(EVENTS_KEY, '')
            if self._listened
            else messages.MissionWatchCancelled(EVENTS_KEY)
        )
