"""A robot's inputs from a simulation: time (`use_sim_time`) and links (`radio`)."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from rclpy.clock import Clock as RosClock
from rclpy.clock import ClockType
from rclpy.lifecycle import LifecycleNode
from rclpy.timer import Timer

from swarm_consensus.core.loop.driver import MonotonicClock
from swarm_consensus.core.loop.values.ports import Clock, Inbox

if TYPE_CHECKING:
    from swarm_consensus.core.ros.node.simulated_radio import SimulatedRadio
    from swarm_consensus.core.ros.simulated_time import SimulatedInbox

# Delay before a simulated robot warns about missing simulation topics.
PATIENCE_S = 5.0


def uses_sim_time(node: LifecycleNode) -> bool:
    """Return whether a node takes its time from /clock."""
    return bool(node.get_parameter('use_sim_time').value)


class SimulationLink:
    """
    Provides the runtime's clock, simulated or real; executor thread only.

    :param radio: topic with the simulated radio links; '' lets every frame through.
    :param robot: name of this robot.
    """

    def __init__(self, node: LifecycleNode, radio: str, robot: str) -> None:
        self._node = node
        self._radio_topic = radio
        self._radio: SimulatedRadio | None = None
        if radio:
            from swarm_consensus.core.ros.node import simulated_radio

            self._radio = simulated_radio.SimulatedRadio(node, radio, robot)
        self._inbox: SimulatedInbox | None = None
        self._warning_timer: Timer | None = None

    @property
    def reaches(self) -> Callable[[str], bool] | None:
        """Return the predicate that filters frames by sender, or None to accept all."""
        return None if self._radio is None else self._radio.reaches

    def create_clock_and_inbox(self, frames: Inbox) -> tuple[Clock, Inbox]:
        """Return the runtime's clock and an inbox that uses it; called on activation."""
        clock: Clock = MonotonicClock()
        inbox = frames
        ros_clock = self._node.get_clock()
        if uses_sim_time(self._node):
            from swarm_consensus.core.ros.simulated_time import SimulatedClock, SimulatedInbox

            clock = SimulatedClock(ros_clock)
            self._inbox = SimulatedInbox(frames, clock, ros_clock)
            inbox = self._inbox
        if self._inbox is not None or self._radio is not None:
            steady = RosClock(clock_type=ClockType.STEADY_TIME)
            self._warning_timer = self._node.create_timer(
                PATIENCE_S, self._warn_of_silent_topics, clock=steady
            )
        return clock, inbox

    def stop_clock(self) -> None:
        """Stop listening for time updates, after the runtime has stopped."""
        if self._warning_timer is not None:
            self._node.destroy_timer(self._warning_timer)
            self._warning_timer = None
        if self._inbox is not None:
            self._inbox.close()
            self._inbox = None

    def destroy(self) -> None:
        """Destroy the entities."""
        if self._radio is not None:
            self._radio.destroy()

    def _warn_of_silent_topics(self) -> None:
        """Warn about required simulation topics that have no messages yet."""
        if self._warning_timer is not None:
            self._warning_timer.cancel()
        missing = []
        if self._inbox is not None and not self._inbox.has_time:
            missing.append('/clock (use_sim_time)')
        if self._radio is not None and not self._radio.has_link_report:
            missing.append(f'{self._radio_topic} (radio)')
        if missing:
            self._node.get_logger().warning(
                f'no messages on {" and ".join(missing)}: this robot is waiting for a simulation; '
                'start one, or remove these parameters'
            )
