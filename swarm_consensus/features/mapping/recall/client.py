"""The robots' memories, as `SwarmClient.memory`."""

from __future__ import annotations

from array import array
from collections.abc import Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any
import uuid

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.calls import poll_timeout
from swarm_consensus.core.client.given import checked_text, octets
from swarm_consensus.core.client.limits import Measure, measure_text
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Answer, Outcome, content
from swarm_consensus.core.ros.convert import seconds_to_ns, stamp_from_ns, stamp_to_ns
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.core.settings.size_limits import SizeLimit
from swarm_consensus.features.fleet.site.client import with_locations
from swarm_consensus.features.fleet.site.locations import Location, find_location
from swarm_consensus.features.mapping.recall.protocol import messages as recall
from swarm_consensus.msg import MemoryRelation
from swarm_consensus.srv import Recall, Remember

# Every client imports this module, so the runtime's values are imported on first use.
if TYPE_CHECKING:
    from swarm_consensus.features.mapping.recall.messages import RecallResponse

# The released signatures use this name.
Place = Point


@value
class RememberOutcome(Outcome):
    """
    The result of storing a memory.

    :param status: DECIDED if the robot has written it to disk.
    :param reason: why it has not; with DECIDED, a warning if older notes were deleted for it.
    """

    _asked = 'a note'

    status: Status
    reason: str


@value
class RecalledMemory:
    """
    A memory returned by recall.

    :param robot: the robot that returned it.
    :param kind: source of the memory, such as 'note', 'object', 'decision' or 'task'.
    :param time: when it happened, s since 1970.
    :param place: x and y in the map frame, m; None if unknown.
    :param about: name of the thing it refers to, such as an object or a task; '' if there is none.
    :param robots: all robots that remember the same event or thing.
    :param score: relevance to the query text; higher is better.
    :param confidence: the robot's confidence, up to 1.
    :param relations: relations of `about` to other things, such as `('on', 'shelf_2')`.
    :param gone: whether the memory records that the thing has disappeared.
    :param picture: JPEG image; empty if there is none or it was not requested.
    """

    robot: str
    kind: str
    text: str
    time: float
    place: Place | None
    about: str
    robots: tuple[str, ...]
    score: float
    confidence: float = 1.0
    relations: tuple[tuple[str, str], ...] = ()
    gone: bool = False
    picture: bytes = b''


@content('memories', 'things')
@value
class MemoryList(Answer):
    """
    The result of a recall query.

    :param status: DECIDED if at least one robot has answered.
    :param memories: `RecalledMemory` values, best match first.
    :param answered: robots whose memories were searched.
    :param silent: robots whose answer was late, missing or incomplete.
    :param by_words: robots that used keyword matching only, because they had no language model.
    :param things: names reached by the steps; without steps, the names that the memories refer to.
    :param truncated: whether a step reached its limit of 100 things, so some may be missing.
    :param skipped: robots that were not queried because their sketches show no match.
    :param sketch_age: seconds since the oldest of these sketches was confirmed.
    :param rejected: robots whose answer was invalid and was discarded.
    """

    _asked = 'the memories'

    status: Status
    reason: str
    memories: tuple[RecalledMemory, ...] = ()
    answered: tuple[str, ...] = ()
    silent: tuple[str, ...] = ()
    by_words: tuple[str, ...] = ()
    things: tuple[str, ...] = ()
    truncated: bool = False
    skipped: tuple[str, ...] = ()
    sketch_age: float = 0.0
    rejected: tuple[str, ...] = ()

    @property
    def share(self) -> float:
        """Return the fraction of robots that answered or were skipped, 0..1."""
        heard = len(self.answered) + len(self.skipped)
        return heard / max(1, heard + len(self.silent) + len(self.rejected))


class Memories(ClientMethods):
    """
    `SwarmClient` methods for the memories of all robots (docs/recall.md).

    Each robot stores its own memories on disk and answers queries about them.
    """

    def remember(
        self,
        text: str,
        *,
        kind: str = 'note',
        place: str | Place | None = None,
        about: str = '',
        time: float = 0.0,
        event: str = '',
        confidence: float = 1.0,
        relations: Sequence[tuple[str, str]] = (),
        picture: bytes = b'',
        timeout: float = 5.0,
    ) -> PollingFuture[RememberOutcome]:
        """
        Store a memory on the robot.

        :param text: text of the memory, up to 1000 characters.
        :param kind: category, used by the rules in `swarm.yaml` and as a query filter.
        :param place: x and y in the map frame, m, or the name of a location.
        :param about: name of the thing it refers to, such as an object.
        :param time: when it happened, s since 1970; 0 means now.
        :param event: optional event name; a named event is stored once, and merged across robots.
        :param confidence: confidence, from 0 to 1.
        :param relations: relations of `about` to other things, such as `[('on', 'shelf_2')]`: on,
            in, near, carried_by, part_of, seen_by or same_as.
        :param picture: JPEG of up to 8000 bytes.
        :returns: the `RememberOutcome`.
        """
        if any(isinstance(each, str) or len(each) != 2 for each in relations):
            raise ValueError(f"relations is {relations!r}, give pairs: [('on', 'shelf_2')]")
        request = Remember.Request(
            text=checked_text(text),
            kind=checked_text(kind),
            place=[] if place is None or isinstance(place, str) else list(map(float, place)),
            about=checked_text(about),
            # Robots store an event once, so a unique name makes retries idempotent.
            event=checked_text(event) or f'request/{uuid.uuid4().hex}',
            confidence=float(confidence),
            relations=[
                MemoryRelation(name=checked_text(name), target=checked_text(target))
                for name, target in relations
            ],
            picture=octets(picture),
            stamp=stamp_from_ns(_time_ns(time)),
        )

        def send(locations: Sequence[Location]) -> PollingFuture[RememberOutcome]:
            if isinstance(place, str):
                location = find_location(locations, place)
                request.place = [location.x, location.y]
            return self._store(request, timeout)

        return with_locations(self._connection, [place], send, RememberOutcome, timeout)

    def _store(self, request: Remember.Request, timeout: float) -> PollingFuture[RememberOutcome]:
        return self._connection.change(
            Remember, 'remember', request, RememberOutcome, timeout, measure=_measure_memory
        )

    def recall(
        self,
        text: str = '',
        *,
        kinds: Sequence[str] = (),
        about: str = '',
        near: str | Place = '',
        within: float = 5.0,
        since: float = 0.0,
        until: float = 0.0,
        robots: Sequence[str] = (),
        steps: Sequence[str] = (),
        latest: bool = False,
        confidence_min: float = 0.0,
        pictures: bool = False,
        count: int = 10,
        timeout: float = 2.0,
    ) -> PollingFuture[MemoryList]:
        """
        Search the memories of all robots. A memory must match all given filters.

        :param text: query text; results are sorted by relevance, or newest first if it is ''. Words
            in double quotes are required.
        :param kinds: only memories of these kinds.
        :param about: only memories about this name, such as an object.
        :param near: only memories near this position (x and y, m), this location, or a thing
            with this name or description.
        :param within: radius for `near`, m.
        :param since: earliest time of a memory, s since 1970.
        :param until: latest time of a memory, s since 1970.
        :param robots: only memories of these robots.
        :param steps: only things reached by these relation steps, such as `['near(object_17)',
            'on']`.
        :param latest: use only the newest memory of each thing, and omit things that are gone.
        :param confidence_min: minimum confidence of a memory.
        :param pictures: whether to include images.
        :param count: maximum number of memories, up to 100.
        :param timeout: seconds to wait before returning the answers received so far.
        :returns: the `MemoryList`.
        """
        from swarm_consensus.features.mapping.recall.messages import RecallRequest
        from swarm_consensus.features.mapping.recall.protocol.questions import new_question

        if not 0 <= count < 2**32:
            raise ValueError(f'count is {count}, give 1 to 100')
        fields: dict[str, Any] = {
            'text': checked_text(text),
            'kinds': _texts(kinds),
            'about': checked_text(about),
            'near': checked_text(near) if isinstance(near, str) else '',
            'place': [] if isinstance(near, str) else list(map(float, near)),
            'within': float(within),
            'robots': _texts(robots),
            'steps': _texts(steps),
            'latest': bool(latest),
            'confidence_min': float(confidence_min),
            'pictures': bool(pictures),
            'count_max': count,
        }
        since_ns, until_ns = _time_ns(since), _time_ns(until)
        return self._connection.ask(
            Recall,
            'recall',
            lambda: Recall.Request(
                **fields, since=stamp_from_ns(since_ns), until=stamp_from_ns(until_ns)
            ),
            value=lambda timeout_ns: RecallRequest(
                0, new_question(**fields, since=since_ns, until=until_ns), timeout_ns
            ),
            result=_memories_of,
            measure=_measure_question,
            convert=_memories_from,
            otherwise=lambda why: MemoryList(Status.UNKNOWN, why),
            timeout=timeout,
            retry=Resend.READ,
            attempt_timeout=partial(poll_timeout, timeout),
        )


class AsyncioMemories(Twin):
    """`Memories` for asyncio programs."""

    remember = awaited(Memories.remember)
    recall = awaited(Memories.recall)


def _texts(given: Sequence[str]) -> list[str]:
    """Return a list of strings, wrapping a single string if necessary."""
    return [checked_text(each) for each in ([given] if given and isinstance(given, str) else given)]


def _time_ns(seconds: float) -> int:
    if not 0.0 <= seconds < 2**31:
        raise ValueError(f'the time is {seconds}, give s since 1970')
    return seconds_to_ns(seconds)


def _memory_from(source: Any, time_ns: int, **others: object) -> RecalledMemory:
    """Convert a `Memory`, which is either the ROS message or the runtime's value."""
    return from_message(
        RecalledMemory,
        source,
        time=time_ns * 1e-9,
        place=(source.place[0], source.place[1]) if len(source.place) == 2 else None,
        relations=tuple((edge.name, edge.target) for edge in source.relations),
        **others,
    )


def _float32(number: float) -> float:
    """Round as the service does, so that both paths give the same result."""
    return array('f', (number,))[0]


def _memories_of(response: RecallResponse) -> MemoryList:
    findings = response.findings
    memories = tuple(
        _memory_from(
            x.memory, x.memory.time_ns, robot=x.robot, robots=x.robots, score=_float32(x.score)
        )
        for x in findings.memories
    )
    return from_message(
        MemoryList,
        response.coverage,
        status=response.status,
        reason=response.reason,
        memories=memories,
        things=findings.things,
        truncated=findings.truncated,
        sketch_age=response.sketch_age_ns * 1e-9,
    )


def _memories_from(response: Recall.Response) -> MemoryList:
    memories = tuple(_memory_from(each, stamp_to_ns(each.stamp)) for each in response.memories)
    return from_message(MemoryList, response, memories=memories)


def _measure_memory(request: Remember.Request) -> Iterator[Measure]:
    yield measure_text('the text', request.text, recall.TEXT_MAX)
    for name in ('kind', 'about', 'event'):
        yield measure_text(f"'{name}'", getattr(request, name), recall.NAME_MAX)
    for relation in request.relations:
        yield measure_text('the name of a relation', relation.name, recall.NAME_MAX)
        yield measure_text('the target of a relation', relation.target, recall.NAME_MAX)
    yield 'the image', len(request.picture), SizeLimit(recall.PICTURE_BYTES_MAX)


def _measure_question(request: Recall.Request) -> Iterator[Measure]:
    yield measure_text('the text', request.text, recall.TEXT_MAX)
    for name in ('about', 'near'):
        yield measure_text(f"'{name}'", getattr(request, name), recall.NAME_MAX)
    for kind in request.kinds:
        yield measure_text('a kind', kind, recall.NAME_MAX)
    for step in request.steps:
        yield measure_text('a step', step, recall.NAME_MAX)
