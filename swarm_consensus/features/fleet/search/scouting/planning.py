"""The next look of an idle robot, and the end of the work for which no viewpoint is left."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
import math

import numpy as np

from swarm_consensus.core.base.units import MS_PER_S, SECOND
from swarm_consensus.features.fleet.search.messages import ScoutNotification
from swarm_consensus.features.fleet.search.protocol import operations as op
from swarm_consensus.features.fleet.search.protocol.rows import (
    QuestionPhase,
    QuestionRow,
    SearchPhase,
    Viewpoint,
)
from swarm_consensus.features.fleet.search.protocol.table import APART_M
from swarm_consensus.features.fleet.search.scouting.coverage import SeenFloor
from swarm_consensus.features.fleet.search.scouting.found import found_objects, is_wanted
from swarm_consensus.features.fleet.search.scouting.obstacles import known_discs
from swarm_consensus.features.fleet.search.scouting.questions import QuestionScout
from swarm_consensus.features.fleet.search.scouting.viewpoints import (
    nearest_viewpoint,
    repeat_delay_ms,
)
from swarm_consensus.features.fleet.search.scouting.visibility import (
    IMAGES_MIN,
    RobotCamera,
    ViewpointChoices,
)
from swarm_consensus.features.fleet.site.blockages import BlockedFloor
from swarm_consensus.features.fleet.site.graph.open_floor import open_floor
from swarm_consensus.features.fleet.site.site import Site
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing

# A robot stays at a viewpoint until it has enough images, but within these limits.
STAY_MIN_S = 1.0
STAY_MAX_S = 30.0
# A robot needs about this long to get the task of its look.
AWARD_S = 1.0
# A viewpoint leaves at least this gap between the robot and an obstacle.
CLEARANCE_MIN_M = 0.3
# The table refuses viewpoints within APART_M of each other; the excess absorbs rounding.
PLANNED_APART_M = APART_M + 0.01
# A search without a viewpoint is finished if no robot has acted on it for this long.
QUIET_MS = 6_000
# A question without a viewpoint is left to a person if no robot has acted on it for this long.
GIVE_UP_MS = 15_000
# A robot delays its look by its distance from the object, so that the nearest one goes first.
DELAY_MS_PER_M = 100
DISTANCE_DELAY_MAX_MS = 1000


def stay_ms_for(image_stamps_ns: Sequence[int]) -> int:
    """Return how long a robot must stay at a viewpoint, given the stamps of two or more images."""
    interval_ns = float(np.median(np.diff(image_stamps_ns)))
    needed_s = (IMAGES_MIN + 1) * interval_ns / SECOND
    return round(MS_PER_S * min(max(STAY_MIN_S, needed_s), STAY_MAX_S))


class LookPlanner:
    """
    One round of planning, for one state of the log.

    :param stay_ms: how long the robot stays at a viewpoint.
    :param budget: the most looks at questions in an hour.
    """

    def __init__(
        self,
        *,
        site: Site,
        sharing: MapSharing,
        state: ScoutNotification,
        camera: RobotCamera,
        stay_ms: int,
        budget: int,
    ) -> None:
        self._site = site
        self._sharing = sharing
        self._state = state
        self._stay_ms = stay_ms
        self._budget = budget
        self._choices = self._free_waypoints(camera, state.blocked)

    def operations(
        self, searches: Sequence[SeenFloor], questions: QuestionScout | None, *, may_finish: bool
    ) -> Iterator[op.RobotOperation]:
        """
        Yield at most one look. Searches go first, because their images answer questions too.

        :param questions: None if this robot takes no second looks.
        :param may_finish: whether this robot may declare a search finished.
        """
        for coverage in searches:
            search = coverage.row
            others = [look.viewpoint for look in self._state.looks if look.number == search.number]
            if viewpoint := coverage.plan(self._choices, others):
                yield op.AddLook(search.number, viewpoint, self._stay_ms)
                return
            if may_finish and self._is_finished(coverage, others):
                found = found_objects(search, self._sharing, self._state.questions)
                yield op.EndSearch(search.name, SearchPhase.FINISHED, found)
        can_move = np.isfinite(self._choices.durations_s).any()
        if questions is not None and self._has_budget and can_move:
            yield from self._second_look(questions)

    @property
    def _has_budget(self) -> bool:
        return self._state.spent < self._budget

    def _free_waypoints(
        self, camera: RobotCamera, blocked: BlockedFloor | None
    ) -> ViewpointChoices:
        """Return the time for a look from each waypoint that is reachable and not occupied."""
        site = self._site
        x_m, y_m = camera.position.tolist()
        if blocked is None:
            distances_m = site.roadmap.distances_to((x_m, y_m))
        else:
            distances_m = open_floor(site.roadmap, blocked).distances_from((x_m, y_m))
        drive_s = distances_m / self._state.speed
        durations_s = drive_s + self._stay_ms / MS_PER_S + AWARD_S

        def exclude(x_m: float, y_m: float, radius_m: float) -> None:
            durations_s[site.roadmap.waypoints_within((x_m, y_m), radius_m)] = np.inf

        for look in self._state.looks:
            exclude(look.viewpoint.place.x, look.viewpoint.place.y, PLANNED_APART_M)
        for x_m, y_m in self._sharing.map.teammate_places():
            exclude(x_m, y_m, site.graph.spacing)
        discs = known_discs(site, self._sharing)
        room_m = site.robot_radius + max(site.margin / 2, CLEARANCE_MIN_M)
        for x_m, y_m, radius_m in discs.tolist():
            exclude(x_m, y_m, radius_m + room_m)
        return ViewpointChoices(camera, site.graph.points, durations_s, discs)

    def _is_finished(self, coverage: SeenFloor, others: Sequence[Viewpoint]) -> bool:
        """Return whether no viewpoint, look, question or report can add to a search's result."""
        search = coverage.row
        if not coverage.exhausted or others:
            return False
        if self._state.time_ms - search.changed_ms < QUIET_MS:
            return False
        has_open_question = any(
            question.phase is QuestionPhase.OPEN and is_wanted(search, question.about)
            for question in self._state.questions
        )
        if has_open_question and self._has_budget:
            return False
        return not (coverage.unreported_runs() or self._awaits_floor(coverage))

    def _awaits_floor(self, coverage: SeenFloor) -> bool:
        """Return whether a viewpoint on or behind blocked floor may show more."""
        if self._state.blocked is None:
            return False
        coverage.plan(self._free_waypoints(self._choices.camera, blocked=None), others=())
        return not coverage.exhausted

    def _second_look(self, questions: QuestionScout) -> Iterator[op.RobotOperation]:
        """Yield the end of each question without a viewpoint, and then the nearest look."""
        state = self._state
        taken = {look.number for look in state.looks}
        best = None
        shortest_s = math.inf
        for question in state.questions:
            if question.number in taken or not questions.needs_look(question):
                continue
            waited_ms = state.time_ms - question.changed_ms
            if waited_ms < self._delay_ms(question):
                continue
            nearest = nearest_viewpoint(question, self._choices, self._site.floor)
            if nearest is None:
                # A robot that is on its way to a viewpoint may only block the view for a while.
                if waited_ms >= GIVE_UP_MS and not state.looks:
                    yield questions.give_up(question)
            elif nearest.duration_s < shortest_s:
                shortest_s = nearest.duration_s
                best = op.AddLook(
                    number=question.number,
                    viewpoint=nearest.viewpoint,
                    stay_ms=self._stay_ms,
                    views=len(question.views),
                    budget=self._budget,
                )
        if best is not None:
            yield best

    def _delay_ms(self, question: QuestionRow) -> float:
        """Return how long this robot leaves a question to more suitable and to nearer robots."""
        camera = self._choices.camera
        distance_m = math.dist(camera.position, (question.about.x, question.about.y))
        for_distance_ms = min(DELAY_MS_PER_M * distance_m, DISTANCE_DELAY_MAX_MS)
        return repeat_delay_ms(question, camera) + for_distance_ms
