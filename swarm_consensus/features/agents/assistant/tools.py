"""
Assistant tools: each public method of `SwarmTools` is a tool, and the model reads its docstring.

`server.py` checks grants before a tool is called. Untrusted text enters answers only through
`plain` and `quoted` (`answers.py`).
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
import time
from typing import Any

from mcp.server.mcpserver import Image
from mcp.server.mcpserver.exceptions import ToolError

from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.core.client.api.asyncio_base_client import AsyncioBaseClient
from swarm_consensus.core.client.attributes import methods_of
from swarm_consensus.core.client.cli.arguments import place_or_name
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.features.agents.assistant.answers import (
    Result,
    answered,
    done,
    event,
    plain,
    received,
)
from swarm_consensus.features.agents.assistant.pages import (
    bounded,
    cursor_at,
    noted,
    page,
    position_of,
)
from swarm_consensus.features.agents.cameras import CameraError, cameras_of
from swarm_consensus.features.agents.images import jpeg
from swarm_consensus.features.agents.texts import quoted
from swarm_consensus.features.event_log.client.methods import AsyncioEventLog
from swarm_consensus.features.event_log.client.values import LogRecord
from swarm_consensus.features.fleet.missions.client.methods import AsyncioMissionMethods
from swarm_consensus.features.fleet.missions.client.pages import MissionPages
from swarm_consensus.features.fleet.search.client import AsyncioSearchMethods
from swarm_consensus.features.fleet.site.client import AsyncioSiteMethods
from swarm_consensus.features.fleet.tasks.client.explanations import (
    TaskTexts,
    if_available,
    obstacle,
)
from swarm_consensus.features.fleet.tasks.client.methods import AsyncioTasks
from swarm_consensus.features.fleet.tasks.client.places import itinerary_text
from swarm_consensus.features.mapping.objects.client import AsyncioObjects
from swarm_consensus.features.mapping.recall.client import AsyncioMemories
from swarm_consensus.features.stop.client import AsyncioFleet
from swarm_consensus.features.stop.protocol.messages import PERSON
from swarm_consensus.inference.errors import FrameError

# Time spent collecting the current decisions.
GATHER_S = 1.0
# Each subject of a page of decisions needs a read of its own.
PAGE_SUBJECTS_MAX = 100
# Timeout for a camera image; slow cameras send one per second.
PICTURE_S = 10.0


class SwarmTools:
    """
    The tools that an assistant can use on a swarm.

    :param swarm: a connected client.
    """

    def __init__(self, swarm: AsyncioBaseClient) -> None:
        self._swarm = swarm
        self._cameras = cameras_of(swarm)
        self._fleet = methods_of(swarm, AsyncioFleet)
        self._log = methods_of(swarm, AsyncioEventLog)
        self._memory = methods_of(swarm, AsyncioMemories)
        self._missions = methods_of(swarm, AsyncioMissionMethods)
        self._objects = methods_of(swarm, AsyncioObjects)
        self._tasks = methods_of(swarm, AsyncioTasks)

    # -- read-only tools ---------------------------------------------------------------------------

    async def swarm_status(self) -> Result:
        """Report which robots are alive, which one leads, and whether they have a quorum."""
        status = await answered(self._swarm.status())
        peers = [{'robot': plain(peer.robot), 'alive': peer.alive} for peer in status.peers]
        return {
            'asked': plain(status.robot),
            'has_leader': bool(status.leader),
            'leader': plain(status.leader),
            'can_decide': status.has_quorum,
            'alive': plain(status.alive),
            'voters': plain(status.voters),
            'peers': peers,
            'proved_to_lie': plain(status.accused),
        }

    async def read_decisions(self, subject: str = '', cursor: str = '') -> Result:
        """
        Read the swarm's decisions and the robots that supported them.

        `oldest_age_s` is the age of the evidence that last supported a decision; -1 if unknown.

        Args:
            subject: subject to read, such as `sign`; empty reads all current decisions.
            cursor: cursor from the previous result, to read the next page.
        """
        after = position_of('decisions', cursor, '')
        if subject:
            reading = await answered(self._swarm.read(subject))
            return _by_name('decisions', {x.subject: x for x in reading.decisions}, after)
        subjects, left_out = await self._committed(after)
        # Decisions of other levels are not in the log; the robot publishes the recent ones.
        with suppress(TimeoutError):
            async with asyncio.timeout(GATHER_S):
                async for decision in self._swarm.decisions():
                    subjects = _first_subjects([*subjects, decision.subject], after)
        # The log has no ages, and still has the decisions that have expired or are forgotten.
        shown = subjects[:PAGE_SUBJECTS_MAX]
        readings = await asyncio.gather(
            *[answered(self._swarm.read(name, linearizable=False)) for name in shown]
        )
        entries = [(x.subject, plain(x.decision)) for x in readings if x.decision is not None]
        more = len(subjects) > len(shown)
        result = page('decisions', entries, more)
        if more and not entries:
            result['cursor'] = cursor_at('decisions', shown[-1])
        return noted(result, *left_out)

    async def _committed(self, after: str) -> tuple[list[str], list[str]]:
        """Return the `_first_subjects` in the log, and notes on what is missing."""
        subjects: list[str] = []
        index = 1
        while True:
            reading = await received(self._swarm.read_log(index, linearizable=False))
            if not reading.status.answered:
                return subjects, [f'the log cannot be read: {quoted(reading.reason)}']
            if not reading.decisions:
                return subjects, []
            logged = [decision.subject for decision in reading.decisions]
            subjects = _first_subjects([*subjects, *logged], after)
            index = reading.decisions[-1].index + 1

    async def read_objects(self, cursor: str = '') -> Result:
        """
        Read the object map: each object's label, position, and the robots that saw it.

        Args:
            cursor: cursor from the previous result, to read the next page.
        """
        after = position_of('objects', cursor, '')
        found = await answered(self._objects())
        objects = {each.id: each for each in found.objects}
        return {'frame': plain(found.frame)} | _by_name('objects', objects, after)

    async def read_locations(self, cursor: str = '') -> Result:
        """
        Read the named locations of the site, which tasks and memories accept as places.

        Args:
            cursor: cursor from the previous result, to read the next page.
        """
        after = position_of('locations', cursor, '')
        found = await answered(methods_of(self._swarm, AsyncioSiteMethods).locations())
        return _by_name('locations', {each.name: each for each in found.locations}, after)

    async def read_tasks(self, ended: bool = False, cursor: str = '') -> Result:
        """
        Read the robots' tasks: why open ones wait, who is assigned and why, and why any failed.

        Args:
            ended: whether to include tasks that have ended.
            cursor: cursor from the previous result, to read the next page.
        """
        after = position_of('tasks', cursor, '')
        found = await answered(self._tasks.list(ended=ended, after=after))
        entries = {each.task: plain(each) for each in found.tasks}
        notes = []
        if live := [each for each in found.tasks if not each.status.ended]:
            explained = await if_available(self._tasks.explain(after=after))
            texts = TaskTexts.of(explained.tasks if explained else ())
            for each in live:
                if why := texts.why(each.task, each.status, each.holders):
                    entries[each.task]['why'] = plain(why)
            for itinerary in explained.itineraries if explained else ():
                if itinerary.task in entries:
                    entries[itinerary.task]['where'] = plain(itinerary_text(itinerary))
            if not explained.status.answered:
                notes.append(f'the tasks are not explained: {quoted(explained.reason)}')
        return noted(page('tasks', entries.items(), found.more), *notes)

    async def read_missions(self, cursor: str = '') -> Result:
        """
        Read the state of the missions (multi-step procedures) and the reasons for it.

        Args:
            cursor: cursor from the previous result, to read the next page.
        """
        pages = MissionPages(lambda first: answered(self._missions.missions(first=first)))
        found = await pages.read(position_of('missions', cursor, ''))
        assert found is not None, '`answered` raises if there is no answer'
        missions, more = found
        return page('missions', ((each.mission, plain(each)) for each in missions), more)

    async def read_searches(self, name: str = '', cursor: str = '') -> Result:
        """
        Read searches: objects found, the share of the floor seen, and gaps where more may be.

        Args:
            name: name of the search; empty reads all. Its result is partial while it is running.
            cursor: cursor from the previous result, to read the next page.
        """
        after = position_of('searches', cursor, '')
        found = await answered(methods_of(self._swarm, AsyncioSearchMethods).list(name))
        searches = {x.name: replace(x, grid=None, floor=b'', seen=b'') for x in found.searches}
        return _by_name('searches', searches, after)

    async def recall(
        self,
        text: str = '',
        near: str = '',
        minutes: float = 0.0,
        kinds: list[str] | None = None,
        about: str = '',
        robots: list[str] | None = None,
        steps: list[str] | None = None,
        within: float = 5.0,
        latest: bool = False,
        count: int = 10,
        cursor: str = '',
    ) -> Result:
        """
        Search all robots' memories of what they have seen, done and been told.

        Args:
            text: search text; words in double quotes are required; empty finds the newest.
            near: only memories near this location, or the entity with this name or description.
            minutes: maximum age of the memories in minutes; 0 for no limit.
            kinds: only memories of these kinds: note, object, decision, task, mission.
            about: only memories about the entity with this name, such as object_17.
            robots: only the memories of these robots.
            steps: relations to follow: ["near(object_17)", "on"] finds what is on the entities near
                object_17. Relations: on, in, near, carried_by, part_of, seen_by, same_as, under,
                contains, carries, has_part, saw, seen_after, seen_before.
            within: radius for `near`, in metres.
            latest: only the newest memory of each entity, omitting entities that are gone.
            count: maximum number of memories, up to 100.
            cursor: cursor from the previous result, to read the next page.
        """
        skipped = position_of('memories', cursor, 0)
        since = time.time() - 60.0 * minutes if minutes > 0.0 else 0.0
        answer = await answered(
            self._memory.recall(
                text,
                near=near,
                since=since,
                kinds=kinds or (),
                about=about,
                robots=robots or (),
                steps=steps or (),
                within=within,
                latest=latest,
                count=count,
            )
        )
        memories = [
            (rank, plain(each) | {'seconds_ago': round(time.time() - each.time)})
            for rank, each in enumerate(answer.memories, 1)
        ]
        return page('memories', memories[skipped:]) | {
            'things': plain(answer.things),
            'some_may_be_missing': answer.truncated,
            'robots_that_answered': plain(sorted(answer.answered + answer.skipped)),
            'robots_that_did_not': plain(sorted(answer.silent + answer.rejected)),
        }

    async def read_events(
        self, stream: str = 'decisions', last: int = 20, cursor: str = ''
    ) -> Result:
        """
        Read the newest events in the robot's event log.

        Args:
            stream: decisions, evidence, objects, tasks, missions, mission_steps, members, or the
                name of a user-defined stream.
            last: number of events, up to 100.
            cursor: cursor from the previous result, to read older events.
        """
        oldest = await answered(self._log.read(stream, count_max=1))
        first = oldest.records[0].offset if oldest.records else oldest.end
        # The robot flushes buffered events after a read, so only a second read finds the true end.
        newest = await answered(self._log.read(stream, new=True))
        end = min(position_of('events', cursor, newest.end), newest.end)
        start = max(first, end - max(1, min(last, 100)))
        records: list[LogRecord] = []
        while start < end:
            read = await answered(self._log.read(stream, offset=start, count_max=end - start))
            records = [each for each in read.records if each.offset < end]
            if read.next >= end or not records:
                break
            # The page filled up before the newest record, so request fewer records.
            start = max(start + 1, end - len(records))
        entries = ((each.offset, event(each)) for each in reversed(records))
        result = page('events', entries, more=start > first)
        result['events'].reverse()
        if result['more']:
            # Compaction can leave a range without records.
            result.setdefault('cursor', cursor_at('events', start))
        gone = end - start - len(records)
        return noted(result, f'{gone} events are no longer kept') if gone > 0 else result

    async def look(self, robot: str = '', camera: str = '') -> list[str | Image]:
        """
        Get the current image from a robot's camera.

        Args:
            robot: name of the robot; empty uses the robot that you are connected to.
            camera: name of the camera, if the robot has several; empty uses the first.
        """
        try:
            shot = await answered(self._cameras.look(robot, camera, PICTURE_S))
            picture, (width, height) = await asyncio.to_thread(lambda: jpeg(shot.pixels()))
        except CameraError as error:
            raise ToolError(escaped(str(error))) from None
        except FrameError as error:
            raise ToolError(
                f'NO PICTURE: what the camera sends cannot be read: {quoted(str(error))}'
            ) from None
        told = {
            'robot': shot.robot,
            'camera': shot.camera,
            'other_cameras': shot.others,
            'width': width,
            'height': height,
        }
        return [json_text(bounded(plain(told))), Image(data=picture, format='jpeg')]

    # -- tools that make changes (listed in `CHANGES`) ---------------------------------------------

    async def propose(self, subject: str, choice: str) -> Result:
        """
        Propose a value for the swarm to decide on, such as `night` for the subject `mode`.

        Args:
            subject: the subject to decide on.
            choice: the value that you propose.
        """
        return await done(self._swarm.propose(subject, choice))

    async def remember(
        self,
        text: str,
        about: str = '',
        kind: str = 'note',
        relation: str = '',
        target: str = '',
        at: str = '',
    ) -> Result:
        """
        Store a memory on the robot.

        Args:
            text: text of the memory.
            about: name of the entity that the memory is about, such as an object; may be empty.
            kind: kind of memory, such as note.
            relation: its relation to `target`: on, in, near, carried_by, part_of, seen_by.
            target: name of the related entity.
            at: where it is: a location, or "x,y" in metres; may be empty.
        """
        edges = [(relation, target)] if relation or target else []
        place = place_or_name(at) or None
        outcome = await answered(
            self._memory.remember(text, place=place, about=about, kind=kind, relations=edges)
        )
        warning = {'warning': outcome.reason} if outcome.reason else {}
        return {'status': 'the robot remembers it', **warning}

    async def add_task(
        self,
        task: str,
        x: float | None = None,
        y: float | None = None,
        at: str = '',
        needs: list[str] | None = None,
        data: str = '',
        to: str = '',
        priority: int = 0,
    ) -> Result:
        """
        Add a task at a place, or a transport from there; the best-placed robot performs it once.

        Args:
            task: a unique name for the task.
            x: x coordinate in the map, in metres.
            y: y coordinate in the map, in metres.
            at: a location, or the id of an object such as object_17, instead of x and y.
            needs: capabilities that the robot must have.
            data: additional data for the robot.
            to: where a transport delivers the load: a location, or "x,y" in metres.
            priority: 0 to 9; higher goes first. Use it only for urgent work, and not at an object.
        """
        place = {'at': place_or_name(at)} if at else {'x': x, 'y': y}
        asked = self._tasks.add(
            task,
            **place,
            to=place_or_name(to),
            capabilities=needs or (),
            data=data,
            priority=priority,
        )
        result = await done(asked)
        if needs and (why := obstacle(await if_available(self._tasks.explain(task)))):
            result['waits_because'] = plain(why)
        return result

    async def cancel_task(self, task: str, why: str = '') -> Result:
        """Cancel a task; it ends as soon as the assigned robots have stopped."""
        return await done(self._tasks.cancel(task, why))

    async def begin_mission(self, mission: str, name: str, given: Any = None) -> Result:
        """
        Start a mission.

        Args:
            mission: a unique name for this run of the mission.
            name: name of the mission function.
            given: input of the mission function, as JSON.
        """
        return await done(self._missions.begin_mission(mission, name, given))

    async def signal_mission(self, mission: str, signal: str, payload: Any = None) -> Result:
        """Send a signal to a running mission."""
        asked = self._missions.signal_mission(mission, signal, payload)
        return await done(asked)

    async def start_search(
        self, label: str, area: list[float | str] | None = None, limit: float = 3600.0
    ) -> Result:
        """
        Send idle robots to search for objects; `read_searches` has the progress and the result.

        Args:
            label: label of the objects, as the robots' detectors name them; empty finds all.
            area: two opposite corners, as [x, y, x, y] in metres or two locations; empty for all.
            limit: seconds after which the search times out.
        """
        search = methods_of(self._swarm, AsyncioSearchMethods)
        return await done(search.start(label, area or (), limit=limit))

    async def stop_robots(self) -> Result:
        """Stop all robots immediately. Only a person can let them move again."""
        answer = await received(self._fleet.stop(owner=PERSON))
        if answer.reason:
            reason = quoted(answer.reason)
            raise ToolError(f'NO ROBOT HAS ANSWERED, so they may still move: {reason}')
        robots = [
            {
                'robot': plain(each.robot),
                'motion': 'NOT HEARD' if each.motion is None else plain(each.motion),
                'reason': plain(each.reason),
            }
            for each in answer.robots
        ]
        return {
            'status': 'all robots are at rest' if answer.at_rest else 'NOT ALL ROBOTS ARE AT REST',
            'robots': robots,
        }


def _first_subjects(subjects: list[str], after: str) -> list[str]:
    """Return the subjects of the page that follows `after`, and one more if there is one."""
    return sorted({subject for subject in subjects if subject > after})[: PAGE_SUBJECTS_MAX + 1]


def _by_name(name: str, values: Mapping[str, Any], after: str) -> Result:
    """Return a page of values sorted by name, starting after the name `after`."""
    return page(name, ((key, plain(values[key])) for key in sorted(values) if key > after))
