"""What the probes have shown of one host."""

from __future__ import annotations

from dataclasses import dataclass, field

from swarm_consensus.operations.doctor.network.ports import LinkChannel


@dataclass(slots=True)
class Trial:
    """One of a series of probes to a port that has answered."""

    large: bool
    sent_s: float
    answered: bool = False


@dataclass(slots=True, eq=False)
class HostEvidence:
    """
    The reactions of a host. All ports are UDP ports.

    :param problem: why no probe can be sent, such as `has no route from this machine`.
    :param unresolved: its name, if that does not resolve to an IPv4 address here.
    :param unreachable: the kernel or a router has reported that it cannot reach the host.
    :param tcp: whether a TCP connection was accepted; False if refused, None without a reply.
    :param probed: the ports that were probed, in the order of sending.
    :param refused: ports for which ICMP has reported that nothing listens.
    :param prohibited: ports for which a firewall has reported that it rejects them.
    :param announced: channels on which multicast of the host has arrived.
    :param reaches_graph: whether its answers arrive on `GRAPH_PORTS` here; None if unknown.
    :param large_bytes: size of the large trials.
    """

    problem: str = ''
    unresolved: str = ''
    unreachable: bool = False
    tcp: bool | None = None
    probed: list[int] = field(default_factory=list)
    answered: set[int] = field(default_factory=set)
    refused: set[int] = field(default_factory=set)
    prohibited: set[int] = field(default_factory=set)
    announced: set[LinkChannel] = field(default_factory=set)
    trials: list[Trial] = field(default_factory=list)
    reaches_graph: bool | None = None
    large_bytes: int = 0

    @property
    def reacts(self) -> bool:
        """Whether packets pass in both directions."""
        return self.tcp is not None or bool(self.answered or self.refused)

    def answers_on(self, channel: LinkChannel) -> bool:
        """Return whether a member of a channel has answered a unicast probe."""
        return not self.answered.isdisjoint(channel.probed_ports)

    def swallows(self, channel: LinkChannel) -> bool:
        """
        Return whether a port of a channel is silent, although a closed one would have been refused.

        A host limits the rate of its ICMP errors, so only the refusal of a later probe shows that.
        """
        last = max((self.probed.index(x) for x in self.refused if x in self.probed), default=0)
        silent = set(self.probed[:last]) - self.refused - self.answered
        return not silent.isdisjoint(channel.probed_ports)

    def lost(self, *, large: bool) -> tuple[int, int]:
        """Return how many trials of a size got no answer, and how many there were."""
        trials = [each for each in self.trials if each.large == large]
        return sum(not each.answered for each in trials), len(trials)
