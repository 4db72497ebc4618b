"""
The DSCP of each traffic class (RFC 2474), from which Wi-Fi chooses a packet's queue.

The values are DSCPs, not TOS bytes. The Wi-Fi user priority is usually `dscp >> 3`. Linux also
derives a packet priority from the TOS byte, which the Raspberry Pi's driver takes instead unless it
is 0. It is 2, the background queue, for AF41 and its like, so those must not be used.

A priority queue wins the channel by a short backoff, so it suits only a few senders: when many
robots send at once, their packets collide until they are dropped. So a large swarm marks only what
few robots send, which is the log and the elections of the voters.
"""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.radio.wire.frame import TrafficClass

UNMARKED = 0
# Wi-Fi's queue for video.
CS4 = 32
CS5 = 40
# The queue for voice by RFC 8325, and for video with older drivers; managed access points demote or
# drop CS6. That queue sends each packet by itself, which is too slow for many receivers.
VOICE_ADMIT = 44
# A robot counts as a voter if it is among so many of the first in swarm.yaml.
USUAL_VOTERS = 5


def dscp_by_class(member: str, robots: Sequence[str]) -> dict[TrafficClass, int]:
    """
    Return the DSCP of every traffic class for a robot or station.

    BULK is always unmarked: it carries the event log, which can hold a user's images.

    :param robots: the robots that swarm.yaml names.
    """
    is_learner = member in robots[USUAL_VOTERS:]
    if len(robots) < Scale.LARGE:
        election = CS5 if is_learner else VOICE_ADMIT
        beliefs = CS4
    else:
        election = UNMARKED if is_learner else CS5
        beliefs = UNMARKED
    return {
        TrafficClass.ELECTION: election,
        TrafficClass.LOG: CS5,
        TrafficClass.AGREEMENT: beliefs,
        TrafficClass.BELIEF: beliefs,
        TrafficClass.BULK: UNMARKED,
    }
