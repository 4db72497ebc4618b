"""
Durable workflows of a swarm, written as ordinary `async def` functions.

A mission's history is stored in the committed log. The robot that runs its code is only its current
worker; if it fails, another robot replays the history and continues. This package exports what
missions and their activities need; the implementation is in features/fleet/missions.
"""

from swarm_consensus.features.fleet.missions.engine.context import FinishedTask, Mission
from swarm_consensus.features.fleet.missions.engine.errors import (
    ActivityError,
    ActivityTimedOutError,
    ActivityUnknownError,
    Cancelled,
    ChildError,
    HistoryFullError,
    MissionError,
    NonDeterminismError,
    RobotLostError,
    TaskError,
    TimedOutError,
)
from swarm_consensus.features.fleet.missions.engine.interpreter import Interpreter, MissionFunction
from swarm_consensus.features.fleet.missions.engine.registry import (
    MissionCode,
    Registry,
    RegistryError,
)
from swarm_consensus.features.fleet.missions.engine.robots import HeldRobot
from swarm_consensus.features.fleet.missions.engine.searches import FinishedSearch
from swarm_consensus.features.fleet.missions.protocol.activity_policy import (
    ANY_ROBOT,
    Delivery,
    Retry,
)
from swarm_consensus.features.fleet.missions.runtime.activity_context import (
    ActivityContext,
    OutcomeUnknown,
)
from swarm_consensus.features.fleet.search.protocol.rows import SearchPhase

__all__ = [
    'ANY_ROBOT',
    'ActivityContext',
    'ActivityError',
    'ActivityTimedOutError',
    'ActivityUnknownError',
    'Cancelled',
    'ChildError',
    'Delivery',
    'FinishedSearch',
    'FinishedTask',
    'HeldRobot',
    'HistoryFullError',
    'Interpreter',
    'Mission',
    'MissionCode',
    'MissionError',
    'MissionFunction',
    'NonDeterminismError',
    'OutcomeUnknown',
    'Registry',
    'RegistryError',
    'Retry',
    'RobotLostError',
    'SearchPhase',
    'TaskError',
    'TimedOutError',
]
