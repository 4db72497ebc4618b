"""
A swarm snapshot as 3D markers for RViz and Foxglove, one plain value per marker.

One list holds the whole snapshot; layer and key identify a marker. Colours match the dashboard,
except for labels: robots with the same belief share a colour.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
import math
from types import MappingProxyType
import zlib

from swarm_consensus.core.base.confidence import format_confidence_percent
from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.core.decide.values.zones import ZONE_FRAME
from swarm_consensus.views.answer_text import INTERVAL
from swarm_consensus.views.evidence.explanation import support_text
from swarm_consensus.views.marker_values import Marker, MarkerColor, Shape
from swarm_consensus.views.places import places
from swarm_consensus.views.right_of_way import RightOfWayView, route_words
from swarm_consensus.views.text import headline, plain
from swarm_consensus.views.values import LinkDirection, RobotRow, SubjectView, SwarmView, TaskLine
from swarm_consensus.views.zones.shown import (
    ABSENT,
    NO_ANSWER,
    PRESENT,
    shown_zones,
    unseen_crosses,
)

# With more robots, only faulty links are drawn.
LINKS_DRAWN_ROBOTS_MAX = 40
# Limits for readability; swarm top and the dashboard show everything.
BELIEFS_SHOWN = 6
SUBJECTS_SHOWN = 12
TASKS_SHOWN = 200
OBJECTS_SHOWN = 300
TEXT_CHARACTERS_MAX = 80
RING_POINTS = 48
# Number of dashes in a dashed line.
DASHES = 8

LAYERS = (
    *('headline', 'robots', 'leader', 'names', 'links', 'parts', 'beliefs', 'answers', 'tasks'),
    *('objects', 'zones', 'unseen', 'routes', 'held', 'waits', 'closed'),
)
# Statuses in which robots may be working on a task, and final statuses.
HELD = frozenset({'AWARDED', 'STARTED', 'STOPPING'})
ENDED = frozenset({'DONE', 'FAILED', 'CANCELLED', 'EXPIRED'})

BLUE = MarkerColor(0.22, 0.53, 0.90)
GREEN = MarkerColor(0.29, 0.76, 0.42)
AMBER = MarkerColor(0.83, 0.65, 0.17)
RED = MarkerColor(1.0, 0.42, 0.37)
GREY = MarkerColor(0.61, 0.60, 0.58)
WHITE = MarkerColor(0.93, 0.92, 0.91)
# The colour-blind safe palette of Okabe and Ito; it repeats for further labels.
LABELS = (
    MarkerColor(0.34, 0.71, 0.91),
    MarkerColor(0.90, 0.62, 0.0),
    MarkerColor(0.0, 0.62, 0.45),
    MarkerColor(0.94, 0.89, 0.26),
    MarkerColor(0.80, 0.47, 0.65),
    MarkerColor(0.84, 0.37, 0.0),
    MarkerColor(0.0, 0.45, 0.70),
)
_STATES = {'alive': BLUE, 'suspect': AMBER, 'dead': RED, 'left': GREY, 'unknown': GREY}
_TASKS = {'OPEN': WHITE, 'AWARDED': AMBER, 'STARTED': BLUE, 'STOPPING': RED}
_ROUTES = {'waiting': AMBER, 'lost': RED, 'conflict': RED, 'manual': LABELS[4]}
_ZONES = {ABSENT: GREEN, PRESENT: RED, NO_ANSWER: AMBER}


def markers(
    snapshot: SwarmView,
    known: Mapping[str, Point3],
    size_m: float,
    moved: Mapping[str, Point3] = MappingProxyType({}),
    frame_id: str = ZONE_FRAME,
) -> tuple[Marker, ...]:
    """
    Return all markers of a snapshot, in the order of `LAYERS`.

    :param known: known robot positions; other robots are placed on circles.
    :param size_m: robot diameter, which scales everything else; must be positive.
    :param moved: displacement of each robot from its unknown start position.
    :param frame_id: frame of the markers; zones are drawn only in their own.
    """
    at = places(snapshot, known, 4.0 * size_m, moved)
    return tuple(_Drawing(snapshot, at, size_m).all(frame_id))


def _words(text: str) -> str:
    """Sanitize and truncate untrusted text for display."""
    shown = plain(text)
    if len(shown) > TEXT_CHARACTERS_MAX:
        shown = shown[: TEXT_CHARACTERS_MAX - 1] + '\N{HORIZONTAL ELLIPSIS}'
    return shown


def label_color(subject: SubjectView, choice: str) -> MarkerColor:
    """Return the colour of a subject's label, or white for an unknown label."""
    if choice not in subject.labels:
        return WHITE
    return LABELS[subject.labels.index(choice) % len(LABELS)]


class _Drawing:
    def __init__(self, snapshot: SwarmView, at: Mapping[str, Point3], size_m: float) -> None:
        self._snapshot = snapshot
        self._at = at
        self._size = size_m
        self._line = 0.08 * size_m
        self._letter = 0.45 * size_m

    def all(self, frame_id: str) -> Iterator[Marker]:
        yield from self._headline()
        yield from self._robots()
        yield from self._leader()
        yield from self._names()
        yield from self._links()
        yield from self._parts()
        yield from self._beliefs()
        yield from self._answers()
        yield from self._tasks()
        yield from self._objects()
        if frame_id.lstrip('/') == ZONE_FRAME:
            yield from self._zones()
        if (listing := self._snapshot.right_of_way) is not None:
            yield from self._routes(listing)
            yield from self._closed(listing)

    def _text(
        self,
        layer: str,
        key: tuple[str, ...],
        at: Point3,
        text: str,
        color: MarkerColor,
        scale: float = 1.0,
    ) -> Marker:
        height = self._letter * scale
        return Marker(layer, key, Shape.TEXT, at, (0.0, 0.0, height), color, text=text)

    def _lines(
        self,
        layer: str,
        key: tuple[str, ...],
        points: Sequence[Point3],
        color: MarkerColor,
        shape: Shape,
    ) -> Marker:
        size = (self._line, 0.0, 0.0)
        return Marker(layer, key, shape, (0.0, 0.0, 0.0), size, color, tuple(points))

    def _corner(self) -> tuple[float, float]:
        """Return the largest x and y of any robot."""
        return (
            max((x for x, _, _ in self._at.values()), default=0.0),
            max((y for _, y, _ in self._at.values()), default=0.0),
        )

    # -- robots ------------------------------------------------------------------------------------

    def _headline(self) -> Iterator[Marker]:
        snapshot = self._snapshot
        xs = [x for x, _, _ in self._at.values()] or [0.0]
        x, y = (min(xs) + max(xs)) / 2.0, self._corner()[1] + 4.0 * self._size
        listing = snapshot.right_of_way
        alarms = [*snapshot.alarms, *(listing.warnings if listing else ())]
        good = snapshot.has_quorum and not alarms
        color = GREEN if good else RED
        yield self._text('headline', ('swarm',), (x, y, 0.0), headline(snapshot), color, 1.4)
        for number, alarm in enumerate(alarms):
            at = (x, y + self._size * (number + 1.5), 0.0)
            yield self._text('headline', ('alarm', str(number)), at, _words(alarm), RED)

    def _rows(self) -> Iterator[tuple[RobotRow, Point3]]:
        for row in self._snapshot.robots:
            if row.robot in self._at:
                yield row, self._at[row.robot]

    def _robots(self) -> Iterator[Marker]:
        size = (self._size, self._size, self._size / 2.0)
        for row, (x, y, z) in self._rows():
            color = _STATES[row.state]
            if not row.heard:
                color = color.faded(0.35)
            middle = (x, y, z + self._size / 4.0)
            yield Marker('robots', (row.robot,), Shape.CYLINDER, middle, size, color)

    def _leader(self) -> Iterator[Marker]:
        at = self._at.get(self._snapshot.leader)
        if at is not None:
            wide = 1.6 * self._size
            size = (wide, wide, self._line)
            yield Marker('leader', ('leader',), Shape.CYLINDER, at, size, AMBER.faded(0.8))

    def _names(self) -> Iterator[Marker]:
        for row, (x, y, z) in self._rows():
            lines = [_words(row.robot)]
            if row.robot == self._snapshot.leader:
                lines.append(f'leads in term {self._snapshot.term}')
            if not row.heard:
                lines.append(f'not heard, {row.state}')
            else:
                wrong = [row.state] if row.state != 'alive' else []
                wrong += [] if row.has_quorum else ['no quorum']
                wrong += [_words(row.sees)] if row.blind else []
                lines += [', '.join(wrong)] if wrong else []
            at = (x, y, z + 1.1 * self._size)
            color = WHITE if row.heard else GREY
            yield self._text('names', (row.robot,), at, '\n'.join(lines), color)

    # -- connectivity ------------------------------------------------------------------------------

    def _links(self) -> Iterator[Marker]:
        few = len(self._at) <= LINKS_DRAWN_ROBOTS_MAX
        both: list[Point3] = []
        one_way: list[Point3] = []
        for link in self._snapshot.links:
            ends = self._at.get(link.first), self._at.get(link.second)
            if ends[0] is None or ends[1] is None:
                continue
            if link.hearing is LinkDirection.BOTH and few:
                both += [ends[0], ends[1]]
            elif link.hearing is LinkDirection.ONE_WAY:
                one_way += _dashed(ends[0], ends[1])
        if both:
            yield self._lines('links', ('both',), both, BLUE.faded(0.6), Shape.LINES)
        if one_way:
            yield self._lines('links', ('one way',), one_way, AMBER, Shape.LINES)

    def _parts(self) -> Iterator[Marker]:
        """Yield a ring around each partition with its quorum status, if the swarm is split."""
        snapshot = self._snapshot
        if len(snapshot.parts) <= 1 and not snapshot.out_of_reach:
            return
        quorum = {row.robot for row in snapshot.robots if row.heard and row.has_quorum}
        for number, part in enumerate(snapshot.parts):
            has = not quorum.isdisjoint(part)
            text = f'{len(part)} together, {"quorum" if has else "NO QUORUM"}'
            yield from self._ring(('part', str(number)), part, text, GREEN if has else RED)
        if snapshot.out_of_reach:
            text = f'{len(snapshot.out_of_reach)} out of reach'
            yield from self._ring(('out of reach',), snapshot.out_of_reach, text, GREY)

    def _ring(
        self, key: tuple[str, ...], robots: Sequence[str], text: str, color: MarkerColor
    ) -> Iterator[Marker]:
        within = [self._at[robot] for robot in robots if robot in self._at]
        if not within:
            return
        x = (min(p[0] for p in within) + max(p[0] for p in within)) / 2.0
        y = (min(p[1] for p in within) + max(p[1] for p in within)) / 2.0
        z = min(p[2] for p in within)
        radius = max(math.hypot(p[0] - x, p[1] - y) for p in within) + 1.5 * self._size
        turns = [2.0 * math.pi * number / RING_POINTS for number in range(RING_POINTS + 1)]
        points = [(x + radius * math.cos(t), y + radius * math.sin(t), z) for t in turns]
        yield self._lines('parts', ('ring', *key), points, color, Shape.STRIP)
        below = (x, y - radius - self._size, z)
        yield self._text('parts', ('text', *key), below, text, color)

    # -- beliefs and decisions ---------------------------------------------------------------------

    def _beliefs(self) -> Iterator[Marker]:
        """Yield a confidence bar per belief next to each robot, with a caption below."""
        wide = 0.25 * self._size
        shown: dict[str, list[str]] = {}
        for subject in self._snapshot.subjects:
            for belief in subject.beliefs:
                if subject.zone and not belief.probabilities:
                    # Most zones are out of a robot's view, and would displace its beliefs.
                    continue
                at = self._at.get(belief.robot)
                lines = shown.setdefault(belief.robot, [])
                if at is None or len(lines) > BELIEFS_SHOWN:
                    continue
                if len(lines) == BELIEFS_SHOWN:
                    lines.append('\N{HORIZONTAL ELLIPSIS}')
                    continue
                old = '' if belief.fresh else f', {belief.age_s:.0f} s old'
                if belief.measured:
                    lines.append(_words(f'{subject.subject}: {belief.choice}{old}'))
                    continue
                number = len(lines)
                high = max(2.0 * self._size * belief.confidence, self._line)
                place = (at[0] + self._size * 0.8 + number * wide * 1.4, at[1], at[2] + high / 2.0)
                color = label_color(subject, belief.choice)
                yield Marker(
                    'beliefs',
                    ('bar', belief.robot, subject.subject),
                    Shape.CUBE,
                    place,
                    (wide, wide, high),
                    color if belief.fresh else color.faded(0.3),
                )
                sure = format_confidence_percent(belief.confidence)
                words = f'{subject.subject}: {belief.choice} {sure}{old}'
                lines.append(_words(words))
        for robot, lines in shown.items():
            if lines:
                x, y, z = self._at[robot]
                at = (x, y - self._size * (0.8 + 0.3 * len(lines)), z)
                yield self._text('beliefs', ('text', robot), at, '\n'.join(lines), WHITE, 0.7)

    def _answers(self) -> Iterator[Marker]:
        """Yield the swarm's decisions, one line per subject, to the right of all robots."""
        answered = [each for each in self._snapshot.subjects if each.answer is not None]
        x, y = self._corner()
        x += 8.0 * self._size
        for number, subject in enumerate(answered[:SUBJECTS_SHOWN]):
            assert subject.answer is not None
            answer = subject.answer
            sure = '(proposed)' if answer.proposed else format_confidence_percent(answer.confidence)
            if answer.numbers:
                sure = f'({INTERVAL})'
            said = 'expired' if answer.expired else f'{answer.choice} {sure}'
            text = _words(f'{subject.subject}: {said}, {answer.level}')
            color = label_color(subject, answer.choice)
            if answer.status != 'DECIDED':
                text += f', {answer.status}'
            if answer.oldest_age_s is not None:
                text += f', evidence {support_text(answer)}'
            if not subject.at_one:
                text, color = text + ', NOT ALL THE SAME', RED
            at = (x, y - self._size * number, 0.0)
            yield self._text('answers', ('subject', subject.subject), at, text, color)
        if len(answered) > SUBJECTS_SHOWN:
            more = f'and {len(answered) - SUBJECTS_SHOWN} more'
            at = (x, y - self._size * SUBJECTS_SHOWN, 0.0)
            yield self._text('answers', ('more',), at, more, GREY)

    def _tasks(self) -> Iterator[Marker]:
        going = [task for task in self._snapshot.work.tasks if task.status not in ENDED]
        side = 0.6 * self._size
        held: list[Point3] = []
        for task in going[:TASKS_SHOWN]:
            if not all(math.isfinite(each) for each in task.goal_m):
                continue
            x, y, z = task.goal_m
            color = _TASKS.get(task.status, WHITE)
            middle = (x, y, z + side / 2.0)
            size = (side, side, side)
            yield Marker('tasks', ('task', task.task), Shape.CUBE, middle, size, color)
            above = (x, y, z + side + self._letter)
            words = _task_words(task)
            yield self._text('tasks', ('text', task.task), above, words, color, 0.8)
            if task.status in HELD:
                held += [
                    end
                    for robot in task.robots
                    if robot in self._at
                    for end in (self._at[robot], middle)
                ]
        if held:
            yield self._lines('tasks', ('held',), held, BLUE, Shape.LINES)

    def _objects(self) -> Iterator[Marker]:
        """Yield the known objects at their true size, with their velocities."""
        ways: list[Point3] = []
        for each in self._snapshot.objects[:OBJECTS_SHOWN]:
            if not all(map(math.isfinite, (*each.place_m, *each.size_m, *each.velocity_mps))):
                continue
            x, y, z = each.place_m
            wide, deep, high = (length or 0.3 * self._size for length in each.size_m)
            color = _object_color(each.label).faded(0.8)
            yield Marker(
                'objects', ('object', each.id), Shape.CUBE, each.place_m, (wide, deep, high), color
            )
            sure = format_confidence_percent(each.probability)
            words = _words(f'{each.label or "?"} {sure}, {each.id}')
            above = (x, y, z + high / 2.0 + self._letter)
            yield self._text('objects', ('text', each.id), above, words, color, 0.6)
            if any(each.velocity_mps):
                along, across, up = each.velocity_mps
                ways += [each.place_m, (x + along, y + across, z + up)]
        if ways:
            yield self._lines('objects', ('in a second',), ways, WHITE, Shape.LINES)

    def _zones(self) -> Iterator[Marker]:
        """Yield each zone's outline, dashed without an answer, and a cross on each unseen cell."""
        zones = shown_zones(self._snapshot)
        for shown in zones:
            name = shown.subject
            color = _ZONES[shown.answer]
            corners = [(x, y, self._line) for x, y in shown.zone.corners]
            edges = list(pairwise([*corners, corners[0]]))
            if shown.answer == NO_ANSWER:
                points = [point for edge in edges for point in _dashed(*edge)]
            else:
                points = [point for edge in edges for point in edge]
            yield self._lines('zones', ('outline', name), points, color, Shape.LINES)
            # The answer has its own line, so that a long name cannot cut it off.
            lines = filter(None, (name, shown.answer, *shown.note.split('; ')))
            at = (*shown.zone.middle, 2.0 * self._letter)
            yield self._text('zones', ('text', name), at, '\n'.join(map(_words, lines)), color, 0.8)
        for shown in zones:
            if points := [(x, y, 0.0) for x, y in unseen_crosses(shown.zone)]:
                yield self._lines('unseen', (shown.subject,), points, GREY, Shape.LINES)

    # -- right of way ------------------------------------------------------------------------------

    def _routes(self, listing: RightOfWayView) -> Iterator[Marker]:
        """Yield each route, its held floor and its wait; all are grey if the listing is old."""
        starts = {each.robot: (each.x[0], each.y[0], self._line) for each in listing.routes}
        for route in listing.routes:
            robot, wide = route.robot, route.clearance
            color = GREY if listing.problem else _ROUTES.get(route.state, BLUE)
            points = [(x, y, 0.0) for x, y in zip(route.x, route.y, strict=True)]
            held, pale = points[: route.held + 1], color.faded(0.3)
            if len(points) > 1:
                yield self._lines('routes', (robot,), points, color, Shape.STRIP)
            if len(held) > 1:
                band = self._lines('held', ('band', robot), held, pale, Shape.STRIP)
                yield replace(band, size_m=(wide, 0.0, 0.0))
            for end in {0, route.held}:
                key, size = ('end', robot, str(end)), (wide, wide, 0.01)
                yield Marker('held', key, Shape.CYLINDER, held[end], size, pale)
            others = [starts[each] for each in route.waits_for if each in starts]
            if dashes := [point for other in others for point in _dashed(starts[robot], other)]:
                yield self._lines('waits', ('line', robot), dashes, color, Shape.LINES)
            if words := route_words(route):
                at = (route.x[0], route.y[0] - wide, self._letter)
                yield self._text('waits', ('text', robot), at, _words(f'{robot} {words}'), color)

    def _closed(self, listing: RightOfWayView) -> Iterator[Marker]:
        color = GREY if listing.problem else RED
        for area in listing.areas:
            x, y, far_x, far_y = area.corners
            key, middle = ('area', area.name), ((x + far_x) / 2.0, (y + far_y) / 2.0)
            if area.edge:
                ends = (x, y, self._line), (far_x, far_y, self._line)
                yield self._lines('closed', key, ends, color, Shape.LINES)
            else:
                size = (abs(far_x - x), abs(far_y - y), 0.02)
                yield Marker('closed', key, Shape.CUBE, (*middle, 0.0), size, color.faded(0.4))
            words = _words(', '.join(filter(None, (f'{area.name}: closed', area.why))))
            yield self._text('closed', ('text', area.name), (*middle, self._letter), words, color)


def _object_color(label: str) -> MarkerColor:
    """Return a stable colour for a label, independent of the other labels."""
    return LABELS[zlib.crc32(label.encode()) % len(LABELS)] if label else WHITE


def _task_words(task: TaskLine) -> str:
    who = f' by {", ".join(task.robots)}' if task.status in HELD and task.robots else ''
    return _words(f'{task.task}: {task.status}{who}')


def _dashed(begin: Point3, end: Point3) -> list[Point3]:
    """Return the endpoints of the dashes of a line."""

    def along(share: float) -> Point3:
        return (
            begin[0] + share * (end[0] - begin[0]),
            begin[1] + share * (end[1] - begin[1]),
            begin[2] + share * (end[2] - begin[2]),
        )

    pieces = 2 * DASHES - 1
    return [along((2 * dash + side) / pieces) for dash in range(DASHES) for side in (0, 1)]
