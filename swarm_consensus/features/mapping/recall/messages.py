"""Runtime inputs and outputs of recall."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.mapping.recall.protocol.effects import (
    ClaimedScore,
    Coverage,
    RecallFindings,
)
from swarm_consensus.features.mapping.recall.protocol.messages import (
    Memory,
    Query,
    RecallReply,
    Sketch,
)
from swarm_consensus.features.mapping.recall.protocol.questions import check_question
from swarm_consensus.features.mapping.recall.protocol.steps import Question


@value
class RecallRequest(FeatureInput):
    """Local request to search the robots' memories."""

    key: int
    question: Question
    timeout_ns: int

    def validate(self) -> None:
        """Raise ValueError if the question is invalid."""
        check_question(self.question)


@value
class RecallResponse(FeatureOutput):
    """
    Response to a RecallRequest.

    :param sketch_age_ns: time since the oldest sketch used was last confirmed.
    """

    key: int
    status: Status
    reason: str = ''
    findings: RecallFindings = RecallFindings()
    coverage: Coverage = Coverage()
    sketch_age_ns: int = 0


@value
class MemorySearch(FeatureOutput):
    """
    Request to search this robot's memories; answered by `MemorySearched`.

    :param asker: the requesting robot; '' for this robot.
    :param number: number of the asker's question.
    """

    asker: str
    number: int
    query: Query


@value
class MemorySearched(FeatureInput):
    """Result of a `MemorySearch`."""

    asker: str
    reply: RecallReply


@value
class MemoryFetch(FeatureOutput):
    """Request to read memories of this robot; answered by `MemoryFetched`."""

    asker: str
    number: int
    numbers: tuple[int, ...]
    pictures: bool


@value
class MemoryFetched(FeatureInput):
    """Result of a `MemoryFetch`; a memory is None if it does not exist for the asker."""

    asker: str
    number: int
    memories: tuple[tuple[int, Memory | None], ...]


@value
class MemoryCheck(FeatureOutput):
    """Request to verify peers' claimed scores for a text; answered by `MemoryChecked`."""

    number: int
    text: str
    claims: tuple[ClaimedScore, ...]


@value
class MemoryChecked(FeatureInput):
    """Result of a `MemoryCheck`: the robots that overstated their scores."""

    number: int
    overstated: tuple[str, ...]


@value
class SketchUpdate(FeatureInput):
    """New sketch of this robot for the given peers; None withdraws it."""

    robots: tuple[str, ...]
    sketch: Sketch | None


@value
class SketchSyncRequest(FeatureInput):
    """Request to wait, with a timeout, until no reachable robot uses an outdated sketch."""

    key: int
    timeout_ns: int


@value
class SketchSyncResponse(FeatureOutput):
    """Response sent when the wait of a `SketchSyncRequest` is over."""

    key: int


RecallInput = (
    RecallRequest
    | SketchSyncRequest
    | MemorySearched
    | MemoryFetched
    | MemoryChecked
    | SketchUpdate
)
