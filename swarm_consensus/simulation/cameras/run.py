"""One seeded run with live cameras: it plays the scenes of a plan, and reads all answers."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from random import Random

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.subjects.messages import BeliefSeen, DecisionReadRequest
from swarm_consensus.simulation import plan as storm_plan
from swarm_consensus.simulation.cameras.checker import CameraChecker
from swarm_consensus.simulation.cameras.plan import JITTER, CameraPlan, CameraScene, draw
from swarm_consensus.simulation.cameras.tuning import schedule_tunings
from swarm_consensus.simulation.in_process import CachingCodec
from swarm_consensus.simulation.nemesis import SOURCES, Nemesis
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.observer import Observers
from swarm_consensus.simulation.trace import Trace
from swarm_consensus.simulation.world import World

# Not a multiple of any period, so that reads fall on all phases.
READ_PERIOD_NS = 470 * MILLISECOND
# The other fault sources change the voters, or delay inputs by a time that no age includes.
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
    """

    def __init__(self, seed: int, trace: Trace | None = None) -> None:
        self._seed = seed
        self._trace = trace
        self._plan = draw(seed)
        self._random = Random(f'{seed}/images')
        self._checker = CameraChecker(self._plan)
        self._scene_number = 0
        observer = self._checker if trace is None else Observers(trace, self._checker)
        self.world = World(
            seed, self._plan.configs(), observer=observer, overhear=False, codec=CachingCodec()
        )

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
        for number, scene in enumerate(self._plan.scenes):
            self._scene_number = number
            self._checker.begin(scene)
            self._note_outputs(scene)
            if scene.calm_ns > scene.begin_ns:
                self._inject_faults(scene.calm_ns)
            self._arrange(scene)
            world.run(scene.end_ns)
        digest = '' if self._trace is None else self._trace.digest
        return CameraReport(self._seed, digest, self._plan, dict(self._checker.totals))

    def _inject_faults(self, until_ns: int) -> None:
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
        for robot in world.robots:
            runs = bool(scene.group_of(robot))
            if not runs and scene.leaves:
                world.leave(robot)
            elif world.up(robot) and (not runs or robot in scene.restarted):
                world.crash(robot)
            if runs and not world.up(robot):
                world.start(robot)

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


def run_seed(seed: int, lines_max: int = 0) -> tuple[CameraReport | None, Exception | None, Trace]:
    """
    Run a seed.

    :param lines_max: maximum number of trace lines to keep.
    :returns: the report or the exception, and the trace.
    """
    trace = Trace(lines_max)
    try:
        return CameraRun(seed, trace).run(), None, trace
    except Exception as error:  # noqa: BLE001 - any exception is a failure of the seed
        return None, error, trace
