"""
Background observer of a running swarm, for programs that are not nodes (swarm_observer.py).
"""

from __future__ import annotations

from collections.abc import Callable
import threading
from typing import Self

from rclpy.node import Node

from swarm_consensus.core.ros.context import SPIN_PERIOD, make_context, make_executor
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.views.live.swarm_observer import SwarmObserver
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.robot_reports import RobotDetails
from swarm_consensus.views.values import SwarmView


class Listener:
    """
    Context manager that runs an observer node in its own thread.

    :param swarm: name of the swarm to observe; '' selects the first one discovered.
    :param picture: the `Picture` to update; None creates a new one.
    :param extend: adds further subscriptions to the node before it spins.
    :param domain_id: the ROS domain; None takes it from the environment.
    :param follows_work: as in `SwarmObserver`.
    """

    def __init__(
        self,
        swarm: str = '',
        picture: Picture | None = None,
        extend: Callable[[Node], object] = lambda _: None,
        domain_id: int | None = None,
        follows_work: bool = True,
    ) -> None:
        self._follows_work = follows_work
        self._domain_id = domain_id
        self._extend = extend
        self._swarm = swarm
        self._picture = picture

    def __enter__(self) -> Self:
        self._context = make_context(self._domain_id)
        try:
            self._node = Node(
                'swarm_view',
                context=self._context,
                enable_rosout=False,
                start_parameter_services=False,
            )
            self._observer = SwarmObserver(
                self._node, self._swarm, self._picture, logs=True, follows_work=self._follows_work
            )
            self._extend(self._node)
            self._executor = make_executor(self._context)
        except BaseException:
            self._context.try_shutdown()
            raise
        self._executor.add_node(self._node)
        self._stopping = False
        self._failure: BaseException | None = None
        self._thread = threading.Thread(target=self._spin, name='swarm_view', daemon=True)
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopping = True
        self._executor.create_task(lambda: None)  # wakes up spin_once
        self._thread.join()
        self._observer.close()
        self._executor.shutdown()
        destroy_last_node(self._node)
        self._context.try_shutdown()

    def _spin(self) -> None:
        try:
            while not self._stopping and self._context.ok():
                self._executor.spin_once(timeout_sec=SPIN_PERIOD)
        except BaseException as error:  # noqa: BLE001 -- raised where the picture is looked at
            self._failure = error

    # -- for other threads -------------------------------------------------------------------------

    def attach(self, extend: Callable[[Node], object]) -> None:
        """Call a function with the node on the listener's thread, to add subscriptions."""
        self._executor.create_task(lambda: extend(self._node))

    def look(self) -> SwarmView:
        """
        Return the current snapshot.

        :raises RuntimeError: the listener thread has failed.
        """
        if self._failure is not None:
            raise RuntimeError('listening to the swarm has failed') from self._failure
        return self._observer.look()

    def details_of(self, robot: str) -> RobotDetails:
        """Return the version, range and recent warnings of a robot."""
        return self._observer.details_of(robot)

    def namespace_of(self, robot: str) -> str:
        """Return the namespace of a robot, or '' if it was never discovered."""
        return self._observer.namespace_of(robot)
