"""The report on processes through which other hosts reach a robot's graph, and its finding."""

from __future__ import annotations

import shlex

from swarm_consensus.core.base.values import value
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import NODE_OPEN

NAMES_MAX = 8
# `ros2` leaves this process behind, with the settings of its first call.
ROS2_DAEMON = 'ros2-daemon'


@value
class OpenNodes:
    """
    Who receives on the ports of a graph, beyond the robot.

    :param names: the first `NAMES_MAX` of the processes that other hosts can talk to.
    :param count: the number of all of them.
    :param receives_only: whether a process sends only inside the robot, but receives on every
        interface. Cyclone DDS always does, and multicast does with `graph_interface`.
    :param problem: why the sockets were not examined; '' if they were.
    """

    domain_id: int
    names: tuple[str, ...] = ()
    count: int = 0
    receives_only: bool = False
    problem: str = ''

    def finding(self, swarm_file: str = 'swarm.yaml', source: str = 'source env.sh') -> Finding:
        """
        Return the finding for a report with names.

        :param source: the command that applies the script of the file.
        """
        more = self.count - len(self.names)
        names = ', '.join(self.names) + (f' and {more} more' if more else '')
        daemon = ' && ros2 daemon stop' if ROS2_DAEMON in names else ''
        return NODE_OPEN.finding(
            f'any host on the network can control the robot through {names}',
            f'on that machine, run `swarm init --env {shlex.quote(swarm_file)}`, and restart '
            f'{"it" if self.count == 1 else "them"} after `{source}{daemon}`',
        )
