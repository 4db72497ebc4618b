"""One seeded run with live cameras: it plays the scenes of a plan, and reads all answers."""

from __future__ import annotations

from collections.abc import Container, Sequence
from dataclasses import replace
from functools import partial
from random import Random

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, DecisionReadRequest
from swarm_consensus.simulation import plan as storm_plan
from swarm_consensus.simulation.cameras.checker import CameraChecker
from swarm_consensus.simulation.cameras.plan import (
    JITTER,
    CameraPlan,
    CameraScene,
    LoopPause,
    PauseCause,
    draw,
)
from swarm_consensus.simulation.cameras.smallest import draw_smallest
from swarm_consensus.simulation.cameras.tuning import schedule_tunings
from swarm_consensus.simulation.in_process import CachingCodec
from swarm_consensus.simulation.nemesis import SOURCES, Nemesis
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.observer import Observers
from swarm_consensus.simulation.subscribers import Subscribers
from swarm_consensus.simulation.trace import Trace
from swarm_consensus.simulation.world import World

# Not a multiple of any period, so that reads fall on all phases.
READ_PERIOD_NS = 470 * MILLISECOND
LOOK_PERIOD_NS = 110 * MILLISECOND
# The other fault sources change the voters, or delay frames by a time that no age includes.
TROUBLES = ('Weather', 'Cuts', 'Gaps', 'Transfers', 'Blackouts', 'Crashes')


@value
class CameraReport:
    """
    Statistics of a run that passed all checks.

    :param digest: hash of all events; '' without a trace.
    :param totals: counters of the checks that were made.
    """

    seed: int
    digest: str
    plan: CameraPlan
    totals: dict[str, int]


class CameraRun:
    """
    The run of one seed.

    :param trace: recorder of the run's events. Without one, the run is faster.
    :param smallest: whether the robots read the smallest file, and may pause.
    """

    def __init__(self, seed: int, trace: Trace | None = None, *, smallest: bool = False) -> None:
        self._seed = seed
        self._trace = trace
        self._plan = plan_of(seed, smallest)
        self._random = Random(f'{seed}/images')
        self._checker = CameraChecker(self._plan)
        self._scene_number = 0
        observer = self._checker if trace is None else Observers(trace, self._checker)
        self.world = World(
            seed, self._plan.configs(), observer=observer, overhear=False, codec=CachingCodec()
        )
        self._programs = Subscribers(self.world)

    def run(self) -> CameraReport:
        """
        Run to the end.

        :raises InvariantBroken: an answer is wrong.
        """
        world = self.world
        if self._plan.tuned:
            schedule_tunings(world, self._plan, Random(f'{self._seed}/tunings'))
        world.run(self._plan.scenes[0].begin_ns)
        for robot, camera in self._plan.cameras.items():
            self._note(f'{robot} has {camera}')
            phase_ns = self._random.randrange(camera.period_ns)
            world.at(world.now_ns + phase_ns, partial(self._take_image, robot))
        world.at(world.now_ns, self._read)
        world.at(world.now_ns, self._look_at_programs)
        for number, scene in enumerate(self._plan.scenes):
            self._scene_number = number
            self._checker.begin(number)
            self._note_outputs(scene)
            if self._plan.troubled and scene.calm_ns > scene.begin_ns:
                self._inject_faults(scene.calm_ns)
            world.run(scene.calm_ns)
            self._arrange(scene)
            if scene.pause is not None:
                self._pause(scene.pause)
            world.run(scene.end_ns)
        digest = '' if self._trace is None else self._trace.digest
        return CameraReport(self._seed, digest, self._plan, dict(self._checker.totals))

    def _inject_faults(self, until_ns: int) -> None:
        self._checker.connect(self.world.now_ns, ())
        seed = self._random.getrandbits(32)
        absent = frozenset(source.__name__ for source, _, _ in SOURCES).difference(TROUBLES)
        nemesis = Nemesis(seed, self.world, replace(storm_plan.draw(seed), absent=absent))
        nemesis.begin(until_ns)
        self.world.run(until_ns)
        nemesis.heal()

    def _arrange(self, scene: CameraScene) -> None:
        """Stop, start and connect the robots as the scene requires."""
        world = self.world
        self._note(f'partitions: {scene.groups}')
        world.network.faults = Faults(loss=self._plan.loss)
        world.network.split(scene.groups)
        booted = []
        for robot in world.robots:
            runs = bool(scene.group_of(robot))
            if not runs and scene.leaves:
                world.leave(robot)
            elif world.up(robot) and (not runs or robot in scene.restarted):
                world.crash(robot)
            if runs and not world.up(robot):
                world.start(robot)
                booted.append(robot)
        self._checker.connect(world.now_ns, _without(scene.groups, booted))
        if booted:
            active_ns = world.now_ns + self._plan.boot_ns
            world.at(active_ns, partial(self._checker.connect, active_ns, scene.groups))

    def _pause(self, pause: LoopPause) -> None:
        world = self.world
        self._note(f'{", ".join(pause.robots)}: {pause.cause.value}')
        self._checker.connect(world.now_ns, _without([world.robots], pause.robots))
        for robot in pause.robots:
            if pause.cause is PauseCause.DISK:
                world.pause_disk(robot, pause.until_ns)
            else:
                world.stall(robot)
                world.at(pause.until_ns, partial(world.resume, robot))

    def _take_image(self, robot: str) -> None:
        camera = self._plan.cameras[robot]
        now_ns = self.world.now_ns
        believe = partial(self._believe, robot, self._scene_number, now_ns)
        self.world.at(now_ns + camera.model_ns, believe)
        period_ns = round(camera.period_ns * self._random.uniform(1 - JITTER, 1))
        self.world.at(now_ns + period_ns, partial(self._take_image, robot))

    def _believe(self, robot: str, scene: int, image_ns: int) -> None:
        now_ns = self.world.now_ns
        for subject, outputs in self._plan.scenes[scene].outputs.items():
            if robot not in outputs or not self.world.up(robot):
                continue
            row = outputs[robot][self._random.randrange(len(outputs[robot]))]
            self._checker.believed(now_ns, robot, subject, scene, image_ns)
            hashed = self._plan.policy.labels_hash
            self.world.put(
                robot, BeliefSeen(subject, hashed, tuple(row.tolist()), now_ns - image_ns)
            )

    def _read(self) -> None:
        for key, subject in enumerate(self._plan.subjects):
            request = DecisionReadRequest(
                key, subject, from_index=0, count_max=1, linearizable=False, timeout_ns=SECOND
            )
            for robot in self.world.robots:
                self.world.put(robot, request)
        self.world.at(self.world.now_ns + READ_PERIOD_NS, self._read)

    def _look_at_programs(self) -> None:
        now_ns = self.world.now_ns
        for robot in self.world.robots:
            for subject in self._plan.subjects:
                self._checker.holds(now_ns, robot, subject, self._programs.answer(robot, subject))
        self.world.at(now_ns + LOOK_PERIOD_NS, self._look_at_programs)

    def _note_outputs(self, scene: CameraScene) -> None:
        labels = self._plan.policy.labels
        for subject, outputs in scene.outputs.items():
            seen = [
                f'{robot} {labels[rows[0].argmax()] if labels else rows[0].round(3)}'
                for robot, rows in outputs.items()
            ]
            self._note(f'new scene of {subject}: {", ".join(seen) or "all robots are blind"}')

    def _note(self, text: str) -> None:
        self.world.observer.noted(self.world.now_ns, text)


def _without(groups: Sequence[Sequence[str]], robots: Container[str]) -> list[list[str]]:
    return [[robot for robot in group if robot not in robots] for group in groups]


def plan_of(seed: int, smallest: bool) -> CameraPlan:
    """Return the plan of a seed, with the smallest file or with a random policy."""
    return draw_smallest(seed) if smallest else draw(seed)


def run_seed(
    seed: int, lines_max: int = 0, smallest: bool = False
) -> tuple[CameraReport | None, Exception | None, Trace]:
    """
    Run a seed.

    :param lines_max: maximum number of trace lines to keep.
    :returns: the report or the exception, and the trace.
    """
    trace = Trace(lines_max)
    try:
        return CameraRun(seed, trace, smallest=smallest).run(), None, trace
    except Exception as error:  # noqa: BLE001 - any exception is a failure of the seed
        return None, error, trace
