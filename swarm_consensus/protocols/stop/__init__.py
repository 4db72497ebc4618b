"""
Stopping all robots, as state machines: who has called a stop, who is at rest, and who is not heard.

A stop holds at every robot that hears of it until the replicated log says that it has ended. Robots
pass on what they hear, so a stop needs no majority and no direct link. Whether the others are at
rest is never concluded from silence: it is asked, and an answer counts for a short time only.
"""

from swarm_consensus.protocols.stop.fleet_stop import FleetStop, StopConfig
from swarm_consensus.protocols.stop.gate import GateOrder, VelocityGate
from swarm_consensus.protocols.stop.messages import (
    HELD,
    STOPS_MAX,
    HoldNews,
    Motion,
    MotionReport,
    Question,
    Stop,
    StopNews,
    parse_stop,
)

__all__ = [
    'HELD',
    'STOPS_MAX',
    'FleetStop',
    'GateOrder',
    'HoldNews',
    'Motion',
    'MotionReport',
    'Question',
    'Stop',
    'StopConfig',
    'StopNews',
    'VelocityGate',
    'parse_stop',
]
