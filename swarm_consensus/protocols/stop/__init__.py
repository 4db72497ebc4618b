"""
State machines for the fleet stop: track stop requests, robots at rest and unreachable robots.

A stop applies to every robot that receives it until the replicated log releases it. Robots relay
stops, so a stop needs neither a majority nor a direct link. Silence never implies that a robot is
at rest: robots are polled, and their answers expire quickly.
"""

from swarm_consensus.protocols.stop.fleet_stop import FleetStop, StopConfig
from swarm_consensus.protocols.stop.gate import GateOrder, VelocityGate
from swarm_consensus.protocols.stop.messages import (
    HELD,
    STOPS_MAX,
    HoldNews,
    Motion,
    MotionQuery,
    MotionReport,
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
    'MotionQuery',
    'Stop',
    'StopConfig',
    'StopNews',
    'VelocityGate',
    'parse_stop',
]
