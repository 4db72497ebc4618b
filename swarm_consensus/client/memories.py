"""What the robots remember, as `SwarmClient.memory`."""

from __future__ import annotations

from collections.abc import Sequence

from builtin_interfaces.msg import Time

from swarm_consensus.client.answers import Answer, Outcome
from swarm_consensus.client.given import carried, octets
from swarm_consensus.client.methods import ClientMethods
from swarm_consensus.client.polling_future import PollingFuture
from swarm_consensus.client.twins import Twin, awaited
from swarm_consensus.decision.types import Status
from swarm_consensus.msg import MemoryRelation
from swarm_consensus.nodes.convert import stamp_to_ns
from swarm_consensus.nodes.same_fields import from_message
from swarm_consensus.protocols.values import value
from swarm_consensus.srv import Recall, Remember

Place = tuple[float, float]


@value
class RememberOutcome(Outcome):
    """
    What became of a note.

    :param status: DECIDED if the robot has it on its disk.
    """

    _asked = 'a note'

    status: Status
    reason: str


@value
class RecalledMemory:
    """
    Something that robots remember.

    :param robot: that has told it.
    :param kind: what it came from, such as 'note', 'object', 'decision' or 'task'.
    :param time: when it happened, s since 1970.
    :param place: x and y in the frame of the map, m; None: not known.
    :param about: name of what it is about, such as an object or a task; '': it has none.
    :param robots: all that remember the same event, or the same thing.
    :param score: how well it fits the text that was asked for; the higher the better.
    :param confidence: how sure the robot was, up to 1.
    :param relations: of what it is about, such as `('on', 'shelf_2')`.
    :param gone: it says that the thing is not there any more.
    :param picture: JPEG; empty where there is none, or it was not asked for.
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


@value
class MemoryList(Answer):
    """
    What the robots remember.

    :param status: DECIDED if at least one robot has answered.
    :param memories: `RecalledMemory`, the best first.
    :param answered: robots whose memories were searched.
    :param silent: robots that did not answer in time, or not in full.
    :param by_words: robots that compared words alone, as they had no language model.
    :param things: names that the steps lead to; without steps, what the memories are about.
    :param truncated: a step reached its limit of 100 things, so some may be missing.
    :param skipped: robots that were not asked, as by their sketches they know nothing of it.
    :param sketch_age: s since the oldest of these sketches was confirmed.
    :param rejected: robots whose answer made no sense and was left out.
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
        """Return the share of the robots that have answered, or know nothing of it; up to 1."""
        heard = len(self.answered) + len(self.skipped)
        return heard / max(1, heard + len(self.silent) + len(self.rejected))


class Memories(ClientMethods):
    """
    What `SwarmClient` can do with the memories of all robots (docs/recall.md).

    Each robot keeps its own on its disk, and answers for them.
    """

    def remember(
        self,
        text: str,
        *,
        kind: str = 'note',
        place: Place | None = None,
        about: str = '',
        time: float = 0.0,
        event: str = '',
        confidence: float = 1.0,
        relations: Sequence[tuple[str, str]] = (),
        picture: bytes = b'',
        timeout: float = 5.0,
    ) -> PollingFuture[RememberOutcome]:
        """
        Have the robot remember something.

        :param text: up to 1000 characters.
        :param kind: by which rules in `swarm.yaml` apply, and questions can choose.
        :param place: x and y in the frame of the map, m.
        :param about: name of what it is about, such as an object.
        :param time: when it happened, s since 1970; 0: now.
        :param event: with a name, it is remembered once, and counts as one where several robots
            remember it.
        :param confidence: how sure it is, from 0 to 1.
        :param relations: of what it is about, such as `[('on', 'shelf_2')]`: on, in, near,
            carried_by, part_of, seen_by or same_as.
        :param picture: JPEG of up to 8000 bytes.
        :returns: the `RememberOutcome`.
        """
        if any(isinstance(each, str) or len(each) != 2 for each in relations):
            raise ValueError(f"relations is {relations!r}, give pairs: [('on', 'shelf_2')]")
        request = Remember.Request(
            text=carried(text),
            kind=carried(kind),
            place=[] if place is None else list(map(float, place)),
            about=carried(about),
            event=carried(event),
            confidence=float(confidence),
            relations=[
                MemoryRelation(name=carried(name), target=carried(target))
                for name, target in relations
            ],
            picture=octets(picture),
        )
        _set_stamp(request.stamp, time)
        return self._connection.ask(
            Remember,
            'remember',
            request,
            convert=lambda response: RememberOutcome(Status(response.status), response.reason),
            otherwise=lambda why: RememberOutcome(Status.UNKNOWN, f'{why}; it may yet be done'),
            timeout=timeout,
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
        Ask all robots what they remember. All that is given must fit.

        :param text: what fits it best comes first; '': the newest comes first. Words in double
            quotes must occur.
        :param kinds: only memories of these kinds.
        :param about: only what is about this, such as an object.
        :param near: only what happened near this place (x and y, m), or near something of this
            name, or that these words describe.
        :param within: how near, m.
        :param since: only what happened from then on, s since 1970.
        :param until: only what happened until then, s since 1970.
        :param robots: only what these robots remember.
        :param steps: only things that these steps lead to, such as `['near(object_17)', 'on']`.
        :param latest: only the newest memory of each thing counts, and nothing that is gone.
        :param confidence_min: only what a robot was at least so sure of.
        :param pictures: memories come with their pictures.
        :param count: most memories, up to 100.
        :param timeout: s; then the answer is what has come.
        :returns: the `MemoryList`.
        """
        if not 0 <= count < 2**32:
            raise ValueError(f'count is {count}, give 1 to 100')
        request = Recall.Request(
            text=carried(text),
            kinds=_texts(kinds),
            about=carried(about),
            within=float(within),
            robots=_texts(robots),
            steps=_texts(steps),
            latest=bool(latest),
            confidence_min=float(confidence_min),
            pictures=bool(pictures),
            count_max=count,
        )
        if isinstance(near, str):
            request.near = carried(near)
        else:
            request.place = list(map(float, near))
        _set_stamp(request.since, since)
        _set_stamp(request.until, until)
        return self._connection.ask(
            Recall,
            'recall',
            request,
            convert=_memories_from,
            otherwise=lambda why: MemoryList(Status.UNKNOWN, why),
            timeout=timeout,
        )


class AsyncioMemories(Twin):
    """`Memories` for asyncio programs."""

    remember = awaited(Memories.remember)
    recall = awaited(Memories.recall)


def _texts(given: Sequence[str]) -> list[str]:
    """Return a list of texts, also where one was given alone."""
    return [carried(each) for each in ([given] if given and isinstance(given, str) else given)]


def _set_stamp(stamp: Time, seconds: float) -> None:
    """Set a ROS time."""
    if not 0.0 <= seconds < 2**31:
        raise ValueError(f'the time is {seconds}, give s since 1970')
    stamp.sec = int(seconds)
    stamp.nanosec = int(seconds % 1 * 1e9)


def _memories_from(response: Recall.Response) -> MemoryList:
    memories = tuple(
        from_message(
            RecalledMemory,
            each,
            time=stamp_to_ns(each.stamp) * 1e-9,
            place=(each.place[0], each.place[1]) if len(each.place) == 2 else None,
            relations=tuple((edge.name, edge.target) for edge in each.relations),
        )
        for each in response.memories
    )
    return from_message(MemoryList, response, memories=memories)
