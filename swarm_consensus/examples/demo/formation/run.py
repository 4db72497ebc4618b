"""Demo sequence: start the robots, let them form up, move the target, and cause both faults."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing
from functools import partial
import math
import os
from pathlib import Path
import shutil
import sys
import time

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.estimates import parse_estimates
from swarm_consensus.core.decide.values.types import Decision
from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.domains import reserve_domain_id
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.ros.processes.supervision import Phase
from swarm_consensus.core.ros.processes.supervisor import Supervisor
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.examples import formation
from swarm_consensus.examples.demo.formation.topics import WorldTopics
from swarm_consensus.examples.demo.formation.world import (
    ANGLES,
    ROBOTS,
    FormationSnapshot,
    FormationWorld,
    Point,
)

SWARM = 'formation'
SWARM_YAML = f"""\
swarm: {SWARM}
robots: {len(ROBOTS)}
subjects:
  target:
    numbers: [x, y]
    tolerance: 0.3
    fusion: median
    correlation: 0    # each simulated sensor has its own noise
    evidence_age_max: 1 s
    expires_after: 2 s
"""
# Use UDP, because a process killed with -9 would leak its shared memory.
_NETWORK_YAML = 'network: {{domain_id: {}, discovery: localhost, transport: udp}}\n'
_STORAGE_YAML = 'storage: {folder: state}\n'
LOG_FILE = 'robots.log'
PERIOD_S = 0.1
# Generous, since the machine may be busy.
READY_S = 120.0
FORM_UP_S = 30.0
FORMED_M = 0.3
# The times of the faults, as parts of the run.
BREAK_AT = 0.25
KILL_AT = 0.5


@value
class FormationOptions:
    """
    Options of the demo.

    :param seconds: time for which the target moves.
    :param seed: seed of the sensors' noise.
    :param programs: further processes to run beside the robots, in their ROS domain.
    """

    seconds: float
    speed_mps: float
    seed: int
    output: Path
    programs: tuple[ProcessCommand, ...] = ()


def perform(
    options: FormationOptions, say: Callable[[str], None]
) -> tuple[list[FormationSnapshot], list[FormationSnapshot]]:
    """
    Run the demo, and return the snapshots of forming up and those of following the target.

    :param say: callback for progress messages, one line at a time.
    :raises RuntimeError: the robots did not start or form up, or a process ended by itself.
    :raises OSError: the output directory cannot be written.
    """
    options.output.mkdir(parents=True, exist_ok=True)
    world = FormationWorld(options.seed)
    with (
        (options.output / LOG_FILE).open('w', encoding='utf-8', buffering=1) as log,
        reserve_domain_id() as domain_id,
    ):
        commands = _prepare_robots(options.output, domain_id)
        # The settings that keep the robots on loopback also apply to this process and its children.
        os.environ.update(commands[0].environment)
        with (
            Supervisor(
                [*commands, *options.programs],
                on_line=lambda label, line: log.write(f'{label} | {line}\n'),
            ) as supervisor,
            closing(WorldTopics(world)) as topics,
        ):
            say(f'starting {len(ROBOTS)} robots as {len(commands)} processes ...')
            supervisor.start()
            course = _Course(world, topics, supervisor, say)
            course.wait_until_ready()
            return course.form_up(), course.follow(options.seconds, options.speed_mps)


def _prepare_robots(directory: Path, domain_id: int) -> list[ProcessCommand]:
    """Write the files of a new swarm, and return the commands of its nodes and programs."""
    if (directory / 'state').exists():
        shutil.rmtree(directory / 'state')
    file = directory / 'swarm.yaml'
    file.write_text(SWARM_YAML + _NETWORK_YAML.format(domain_id) + _STORAGE_YAML, encoding='utf-8')
    parameters = directory / 'parameters'
    parameters.mkdir(exist_ok=True)
    environment = {'RCUTILS_COLORIZED_OUTPUT': '0', 'ROS_LOG_DIR': str(directory / 'log')}
    commands = node_commands(compose(load_swarm(file)), parameters, environment=environment)
    for robot, angle in ANGLES.items():
        ros_arguments = ('--ros-args', '-r', f'__ns:=/{robot}', '-p', f'angle:={angle}')
        arguments = (sys.executable, '-m', formation.__name__, *ros_arguments)
        commands.append(ProcessCommand(f'{robot}/formation', robot, arguments))
    return commands


def _position(answer: Decision) -> Point:
    x, y = parse_estimates(answer.choice)
    return x.value, y.value


def _text(point: Point) -> str:
    return f'({point[0]:5.2f}, {point[1]:5.2f})'


class _Course:
    """Steps the world in real time, through the parts of the demo."""

    def __init__(
        self,
        world: FormationWorld,
        topics: WorldTopics,
        supervisor: Supervisor,
        say: Callable[[str], None],
    ) -> None:
        self._world = world
        self._topics = topics
        self._supervisor = supervisor
        self._say = say
        self._killed = ''
        self._stepped_s = time.monotonic()

    def wait_until_ready(self) -> None:
        """Wait with the sensors off, until all robots have a leader and command their bases."""
        began_s = time.monotonic()
        while not self._is_ready():
            if time.monotonic() - began_s > READY_S:
                raise RuntimeError(f'the robots did not find each other within {READY_S:g} s')
            self._advance(0.0)
            self._topics.publish({})
        self._say(f'ready after {time.monotonic() - began_s:.1f} s: {self._leader()} leads')

    def form_up(self) -> list[FormationSnapshot]:
        """Switch the sensors on, and wait until the robots surround the resting target."""
        began_s = time.monotonic()
        run = [self._sense(0.0)]
        while max(run[-1].formation_errors()) > FORMED_M:
            if time.monotonic() - began_s > FORM_UP_S:
                raise RuntimeError(f'the robots did not form up within {FORM_UP_S:g} s')
            self._advance(0.0)
            run.append(self._sense(0.0))
        self._say(f'in formation after {time.monotonic() - began_s:.1f} s')
        return run

    def follow(self, seconds: float, speed_mps: float) -> list[FormationSnapshot]:
        """Move the target, break a sensor and kill the leader."""
        self._say(f'the target moves at {speed_mps:g} m/s for {seconds:g} s')
        began_s = self._stepped_s
        run = [self._sense(0.0)]
        while run[-1].time_s < seconds:
            self._advance(speed_mps)
            time_s = self._stepped_s - began_s
            self._cause_faults(time_s, seconds)
            run.append(self._sense(time_s))
            self._report(run[-2], run[-1])
        return run

    def _is_ready(self) -> bool:
        statuses = self._topics.statuses.values()
        connected = [status for status in statuses if len(status.alive) == len(ROBOTS)]
        return len(connected) == len(self._world.velocities) == len(ROBOTS) and bool(self._leader())

    def _leader(self) -> str:
        """Return the live leader of the newest term that a robot reports, or ''."""
        newest = max(
            self._topics.statuses.values(),
            key=lambda status: (status.term, bool(status.leader)),
            default=None,
        )
        return '' if newest is None or newest.leader == self._killed else str(newest.leader)

    def _advance(self, target_speed_mps: float) -> None:
        self._topics.spin(PERIOD_S)
        now_s = time.monotonic()
        self._world.advance(now_s - self._stepped_s, target_speed_mps)
        self._stepped_s = now_s
        for state in self._supervisor.states().values():
            if state.phase in (Phase.ENDED, Phase.FAILED):
                raise RuntimeError(f'{state.label} ended with exit code {state.exit_code}')

    def _sense(self, time_s: float) -> FormationSnapshot:
        world = self._world
        sightings = {robot: world.sighting(robot) for robot in ROBOTS}
        self._topics.publish(sightings)
        answers = {
            robot: answer for robot, answer in self._topics.answers.items() if robot != self._killed
        }
        return FormationSnapshot(
            time_s=time_s,
            target=world.target,
            positions=dict(world.positions),
            moving=world.moving,
            sightings=sightings,
            answers={robot: _position(answer) for robot, answer in answers.items()},
            revision=max((answer.revision for answer in answers.values()), default=0),
            leader=self._leader(),
            broken=world.broken,
            killed=self._killed,
        )

    def _cause_faults(self, time_s: float, seconds: float) -> None:
        leader = self._leader()
        if not self._world.broken and time_s >= BREAK_AT * seconds:
            # On the leader, the kill would also remove the broken sensor.
            self._world.broken = next(robot for robot in ROBOTS if robot != leader)
            self._say(f'{time_s:5.1f} s  the sensor of {self._world.broken} breaks')
        if leader and not self._killed and time_s >= KILL_AT * seconds:
            self._say(f'{time_s:5.1f} s  the node of {leader}, the leader, is killed with -9')
            self._supervisor.kill([f'{leader}/{CONSENSUS_NODE}'])
            self._killed = leader

    def _report(self, before: FormationSnapshot, now: FormationSnapshot) -> None:
        clock = f'{now.time_s:5.1f} s '
        if now.leader and now.leader != before.leader:
            self._say(f'{clock} {now.leader} leads')
        if now.time_s // 2 > before.time_s // 2:
            # A revision does not reach all robots at once, so show the worst answer.
            worst = max(now.answers.values(), key=partial(math.dist, now.target), default=None)
            self._say(
                f'{clock} target {_text(now.target)}, agreed {_text(worst) if worst else "nothing"}'
                f', formation error {max(now.formation_errors()):.2f} m'
            )
