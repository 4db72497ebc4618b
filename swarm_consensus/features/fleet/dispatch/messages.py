"""Runtime inputs and outputs of dispatch; the fields are those of its two services."""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.core.settings.size_limits import VALUE

PAGE_ITEMS_MAX = 200
NAME_IN_USE = 'this name is in use by work with other content'
NO_ROOM = 'there are too many tasks or missions, or the key-value store is full'


class PageKind(IntEnum):
    """The content of a page; the numbers are those of srv/ReadWork.srv."""

    TASKS = 1
    MISSIONS = 2
    EVENTS = 3


@value
class DispatchRequest(FeatureInput):
    """Request to create a task or, with `code`, a mission."""

    key: int
    name: str
    code: str
    content: Annotated[str, Bounds(length_max=VALUE.maximum)]
    request_id: str
    timeout_ns: int


@value
class DispatchResponse(FeatureOutput):
    """Response to a DispatchRequest; always sent."""

    key: int
    status: Status
    reason: str
    index: int = 0
    repeated: bool = False


@value
class WorkReadRequest(FeatureInput):
    """Request for a page of tasks, missions or events."""

    key: int
    kind: PageKind
    timeout_ns: int
    name: str = ''
    prefix: str = ''
    after: str = ''
    ended: bool = False
    count_max: int = PAGE_ITEMS_MAX
    linearizable: bool = True


@value
class WorkReadResponse(FeatureOutput):
    """Response to a WorkReadRequest; always sent."""

    key: int
    status: Status
    reason: str
    page: str = ''


DispatchInput = DispatchRequest | WorkReadRequest
