"""Creates ROS contexts and executors, for nodes and for programs that are not nodes."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import rclpy
from rclpy.context import Context

from swarm_consensus.core.ros.host_addresses import distinguish_host
from swarm_consensus.core.ros.patches.catalog import COROUTINE_PARKING, check_patch_names
from swarm_consensus.core.ros.patches.loopback_sockets import bind_sockets_of_new_nodes
from swarm_consensus.core.ros.patches.parking import (
    parking_events_executor,
    parking_single_executor,
)
from swarm_consensus.core.ros.processes import cyclone, standalone
from swarm_consensus.core.ros.processes.named_peers import resolved_peers
from swarm_consensus.core.ros.processes.ros_home import use_home
from swarm_consensus.core.settings.version import KILTED_RCLPY, rclpy_major

if TYPE_CHECKING:
    from rclpy.executors import Executor

# Maximum wait of the loop. EventsExecutor needs a timeout; without one it busy-loops and its timers
# never fire.
SPIN_PERIOD = 1.0  # s


def init_ros(*, is_node: bool = False, **options: Any) -> None:
    """
    Prepare the environment and call rclpy.init with these options.

    :param is_node: whether to reach as far as any ROS node in this shell. A client prefers
        loopback (core/ros/processes/standalone.py).
    :raises UnknownPatchError: the environment switches an unknown patch off.
    """
    with _prepared(options.get('domain_id'), is_node):
        rclpy.init(**options)


def make_context(domain_id: int | None = None, *, is_node: bool = False) -> Context:
    """
    Return a new initialized context, for a non-node program that handles its own signals.

    The middleware comes from the environment, and so does the domain if it is None. The context
    leaves no log file; a program that calls rclpy.init itself, even later, has its usual one.

    :param is_node: as for `init_ros`.
    """
    context = Context()
    with _prepared(domain_id, is_node):
        context.init(args=[], domain_id=domain_id, initialize_logging=False)
    return context


@contextmanager
def _prepared(domain_id: int | None, is_node: bool) -> Iterator[None]:
    check_patch_names()
    use_home()
    distinguish_host()
    with standalone.configured(domain_id, is_node=is_node), resolved_peers(domain_id):
        yield
    if cyclone.is_on_loopback():
        bind_sockets_of_new_nodes()


def make_executor(context: Context | None = None) -> Executor:
    """
    Return the best available executor: EventsExecutor from Kilted on, else single-threaded.

    EventsExecutor costs about a sixth as much per message. It does not support guard conditions;
    use `create_task` to wake either kind from another thread. Jazzy has it since rclpy 7.1.5, but
    that version does not await service and subscription coroutines. Both kinds park coroutines
    passed to `create_task` (patches/parking.py).

    :param context: ROS context; None uses the default.
    """
    if not COROUTINE_PARKING.is_enabled:
        from rclpy.executors import SingleThreadedExecutor

        # Without parking, EventsExecutor would take a whole core.
        return SingleThreadedExecutor(context=context)
    if (rclpy_major() or 0) < KILTED_RCLPY:
        return parking_single_executor(context)
    return parking_events_executor(rclpy.get_default_context() if context is None else context)
