"""
The DSCP of each traffic class (RFC 2474), from which Wi-Fi chooses a packet's queue.

The values are DSCPs, not TOS bytes. The Wi-Fi user priority is usually `dscp >> 3`.
"""

from swarm_consensus.core.transport.frame import TrafficClass

UNMARKED = 0
AF41 = 34
CS5 = 40


def dscp_by_class(robots: int) -> dict[TrafficClass, int]:
    """
    Return the DSCP of every traffic class in a swarm of `robots` robots.

    BULK is always unmarked: it carries the event log, which can hold a user's images.
    """
    return {
        TrafficClass.ELECTION: CS5,
        TrafficClass.LOG: CS5,
        TrafficClass.AGREEMENT: AF41,
        TrafficClass.BELIEF: AF41,
        TrafficClass.BULK: UNMARKED,
    }
