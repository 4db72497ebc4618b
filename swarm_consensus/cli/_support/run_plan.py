"""The values that the supervising process of `swarm up` gets from its short-lived children."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.processes.child_process import ProcessCommand

# The label of the process that checks readiness; no node can have it.
READINESS = 'readiness check'
# The prefix of its lines that hold a `ReadinessState` as JSON.
STATE_PREFIX = 'state: '


@value
class RunPlan:
    """
    Everything that is needed to run validated nodes, without the code that reads swarm.yaml.

    :param log_name: name of the log file.
    :param consensus: label of each robot's consensus_node, by robot.
    :param readiness: the command that prints the readiness of the nodes until it is complete.
    :param warnings: lines to print before the nodes start.
    :param members_command: the `swarm members` command that admits guests.
    :param radio: whether the robots use a simulated radio.
    """

    swarm: str
    log_name: str
    commands: tuple[ProcessCommand, ...]
    consensus: dict[str, str]
    readiness: ProcessCommand
    warnings: tuple[str, ...]
    members_command: str
    radio: bool


@value
class RefusedRun:
    """The reason why no node is started, and the exit code."""

    text: str
    exit_code: int


@value
class ReadinessState:
    """
    Readiness of the swarm according to the statuses received so far.

    :param heard: robots that sent a status.
    :param silent: robots that sent no status.
    :param loading: inference nodes that do not advertise their topic yet.
    :param leader: leader of all robots that reported; empty if there is none or they disagree.
    :param astray: robots without a leader while all others follow the same one.
    :param guests: guest robots, which follow no leader, that are in contact with other robots.
    """

    heard: tuple[str, ...]
    silent: tuple[str, ...]
    loading: tuple[str, ...]
    leader: str
    astray: tuple[str, ...] = ()
    guests: tuple[str, ...] = ()

    @property
    def complete(self) -> bool:
        """Whether all nodes are ready and all robots follow the same leader."""
        guests_alone = bool(self.guests) and self.guests == self.heard
        return not self.silent and not self.loading and (bool(self.leader) or guests_alone)
