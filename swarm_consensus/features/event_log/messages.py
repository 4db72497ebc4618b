"""Runtime inputs and outputs of the event log."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Decision, Vote
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.event_log.protocol.holders import ReplicationView
from swarm_consensus.features.event_log.protocol.messages import Letter, StreamMessage


@value
class StreamLetters(FeatureInput):
    """
    Messages from this robot's event log to its peers.

    :param at_once: whether to skip the batching delay, because an append may be waiting for them.
    """

    letters: tuple[Letter, ...]
    at_once: bool = False


@value
class StreamMessageReceived(FeatureOutput):
    """A peer's message for this robot's event log."""

    sender: str
    message: StreamMessage


@value
class SwarmSeen(FeatureOutput):
    """Notification that the set of live robots or possible replica holders has changed."""

    view: ReplicationView


@value
class TrailRequest(FeatureInput):
    """Request from the event log to start reporting evidence and mission steps."""


@value
class EvidenceNotification(FeatureOutput):
    """
    A decision with the voters' evidence as known to this robot.

    :param exact: whether the decision was made from exactly these votes. Otherwise another robot
        made it, possibly from older or newer votes.
    :param tuned_policy: the policy of the decision, if the log has changed that of swarm.yaml.
    :param is_return: whether these votes have put an expired decision in force again.
    """

    decision: Decision
    labels: tuple[str, ...]
    votes: tuple[Vote, ...]
    exact: bool
    tuned_policy: Policy | None = None
    is_return: bool = False


@value
class JsonRecords(FeatureOutput):
    """
    Records that another feature has encoded for a built-in stream.

    :param producer: if given, records whose `number` it has reached before are dropped.
    """

    stream: str
    records: tuple[bytes, ...]
    producer: str = ''
    number: int = 0


@value
class StepRecord:
    """
    A mission event as in msg/MissionEvent.msg, with its `StepBatch` position.

    :param data: the event's full input, result or payload.
    """

    mission: str
    serial: int
    run: int
    number: int
    kind: str
    text: str
    data: Any = None


@value
class StepBatch(FeatureOutput):
    """
    New events in the history of a mission; the feature `missions` defines the subclass.

    :param serial: swarm-wide sequence number of the mission, since names can be reused.
    :param first: number of the first event within its run, starting at 1.
    """

    mission: str
    serial: int
    run: int
    first: int

    def steps(self) -> Iterator[StepRecord]:
        """Yield the events as records; called in the thread of the event log."""
        raise NotImplementedError


@dataclass(slots=True)
class TrailQueue:
    """
    The notifications of the present step; shared through `Core.shared`.

    :param is_enabled: whether the event log has asked for them.
    """

    is_enabled: bool = False
    notifications: list[EvidenceNotification | StepBatch] = field(default_factory=list)
