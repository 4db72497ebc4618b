"""
Demo sequence: train, start, show signs, kill the leader, restart it, run live cameras, compare.

The final check is strict: all robots must have the same log, and it must contain every decision
that any robot reported.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
import math
import os
from pathlib import Path
import shutil
import time
from typing import Any

import numpy as np
import yaml

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.values.types import Decision, Status
from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.domains import reserve_domain_id
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.ros.processes.supervisor import Supervisor
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.examples.demo.digits import LABELS, TrainedModel, train
from swarm_consensus.examples.demo.live import (
    EXPIRES_AFTER_S,
    SUBJECT,
    TOPIC,
    LiveOutcome,
    LivePart,
    clearest_signs,
)
from swarm_consensus.examples.demo.score import Sign, SignScore, fuse_centrally, guess
from swarm_consensus.examples.demo.stage import Stage
from swarm_consensus.examples.demo.views import look, scene_of, view_of
from swarm_consensus.inference.manifest import INFERENCE_NODE

SWARM = 'digits'
# Generous timeouts, since the machine may be busy.
READY_S = 120.0
DECISION_S = 60.0
# Longer than a decision takes, even one that waits for a leader election.
AGAIN_S = 1.0
SLOW_S = 0.1
# A sign with less confidence waits for more evidence until the deadline.
CONFIDENCE = 0.5
# Most mistakes come from each camera's own noise. For five robots, this has the lowest log loss.
CORRELATION = 0.2
# Runs only during the live part, because a node without images reports a finding.
LIVE_NODE = 'live_inference_node'


@value
class DemoOptions:
    """
    Options of the demo.

    :param signs: number of signs to show; at least 4, to leave time for the kill and the restart.
    :param pace: pause between signs in seconds, for viewers.
    :param seed: seed for the data split, the training, the sign order and all views.
    :param programs: further processes to run beside the robots, in their ROS domain.
    :param hold_s: time for which each sign of the live part stays after its decision; None omits
        that part.
    """

    robots: int
    signs: int
    pace: float
    seed: int
    output: Path
    programs: tuple[ProcessCommand, ...] = ()
    hold_s: float | None = None


@value
class Moment:
    """
    State to display after each sign.

    :param live: robots that are up.
    :param leader: name of the leader; '' if there is none.
    :param decision: decision on the latest sign; None if there was none.
    """

    score: SignScore
    live: tuple[str, ...]
    leader: str
    decision: Decision | None


@dataclass(slots=True)
class DemoOutcome:
    """
    Result of the demo.

    :param killed: (number of the first sign after the kill, robot).
    :param returned: (sign number, robot) when the robot rejoined; None if it never did.
    :param failover: longest decision latency after the kill, in seconds.
    :param live: result of the live part; None if it did not run.
    :param faults: reasons why the demo failed; empty on success.
    """

    score: SignScore
    model: TrainedModel
    log: list[Decision] = field(default_factory=list)
    digest: str = ''
    killed: tuple[int, str] | None = None
    returned: tuple[int, str] | None = None
    failover: float = 0.0
    live: LiveOutcome | None = None
    faults: list[str] = field(default_factory=list)

    @property
    def slow_after_kill(self) -> int:
        """Return how many signs after the kill were not decided within SLOW_S."""
        after = self.score.signs[self.killed[0] :] if self.killed else []
        return len(after) - sum(sign.latency <= SLOW_S for sign in after)


def swarm_yaml(options: DemoOptions, model: TrainedModel, domain_id: int) -> str:
    """Return the swarm.yaml of the demonstration, as a user would write it."""
    classifier = {
        'model': model.path.name,
        'color': 'gray',
        'normalisation': 'unit',
        'temperature': round(model.temperature, 4),
    }
    content: dict[str, Any] = {
        'swarm': SWARM,
        'robots': options.robots,
        # Use UDP, because a process killed with -9 would leak its shared memory.
        'network': {'domain_id': domain_id, 'discovery': 'localhost', 'transport': 'udp'},
        'storage': {'folder': 'state'},
        'inference': [
            {
                'name': INFERENCE_NODE,
                'subject': 'sign',
                'subject_from': 'frame_id',
                **classifier,
                'rate_max': 100.0,
                'cpu_share': 1.0,
            }
        ],
        'subjects': {
            'sign': {
                'labels': list(LABELS),
                'level': 'committed',
                'confidence': CONFIDENCE,
                'correlation': CORRELATION,
                'quorum': 'majority',
                'settle': 0.3,
                'deadline': 0.5,
                # Each sign is shown once.
                'revise': 'never',
                'evidence_age_max': 30.0,
                'keep': 86_400.0,
            }
        },
    }
    if options.hold_s is not None:
        camera = {'name': LIVE_NODE, 'subject': SUBJECT, 'topic': TOPIC}
        content['inference'].append(camera | classifier)
        content['subjects'][SUBJECT] = {'labels': list(LABELS), 'expires_after': EXPIRES_AFTER_S}
    text = yaml.safe_dump(content, sort_keys=False, default_flow_style=None)
    return '# Written by `swarm demo`; try `swarm up` on it.\n' + text


def perform(
    options: DemoOptions, say: Callable[[str], None], watch: Callable[[Moment], None]
) -> DemoOutcome:
    """
    Run the demonstration.

    :param say: callback for progress messages, one line at a time.
    :param watch: callback that receives the state after each sign.
    :raises RuntimeError: the swarm did not start, or a robot does not respond at the end.
    """
    folder = options.output
    say(f'training on real handwritten digits (seed {options.seed}) ...')
    model = train(folder, options.seed)
    say(
        f'trained in {model.seconds:.1f} s: {model.accuracy:.0%} right on poor views of digits '
        f'it has not seen, temperature {model.temperature:.2f}'
    )
    state = folder / 'state'
    if state.exists():
        shutil.rmtree(state)
    with reserve_domain_id() as domain_id:
        return _perform(options, model, domain_id, say, watch)


def _perform(
    options: DemoOptions,
    model: TrainedModel,
    domain_id: int,
    say: Callable[[str], None],
    watch: Callable[[Moment], None],
) -> DemoOutcome:
    folder = options.output
    file = folder / 'swarm.yaml'
    file.write_text(swarm_yaml(options, model, domain_id), encoding='utf-8')
    swarm = load_swarm(file)
    parameters = folder / 'parameters'
    parameters.mkdir(exist_ok=True)
    log = (folder / 'robots.log').open('w', encoding='utf-8')
    # The demo starts and stops its two inference nodes separately, so each needs a process.
    specs = [replace(spec, host='') for spec in compose(swarm)]
    commands = node_commands(specs, parameters, environment=_quiet(folder))
    # What keeps the robots' traffic on loopback must hold for this process as well.
    os.environ.update(commands[0].environment)
    with (
        log,
        Supervisor(
            [*commands, *options.programs],
            on_line=lambda label, line: log.write(f'{label} | {line}\n'),
        ) as supervisor,
        Stage({robot.name: robot.namespace for robot in swarm.robots}) as stage,
    ):
        labels = [command.label for command in commands if not command.label.endswith(LIVE_NODE)]
        say(f'starting {len(swarm.robots)} robots as {len(labels)} processes ...')
        began = time.monotonic()
        supervisor.start([*labels, *(program.label for program in options.programs)])
        names = tuple(robot.name for robot in swarm.robots)
        if not _wait_ready(lambda: stage.ready(names)):
            raise RuntimeError(
                f'the robots did not find each other within {READY_S:g} s; see {log.name}'
            )
        say(f'ready after {time.monotonic() - began:.1f} s: {stage.leader(names)} leads')
        course = _Course(options, model, stage, supervisor, names, say, watch)
        return course.run()


def keep_showing(
    show: Callable[[], None],
    known: Callable[[float], bool],
    timeout: float = DECISION_S,
    again: float = AGAIN_S,
) -> bool:
    """
    Call `show` repeatedly until `known` succeeds; return False on timeout.

    A single image or its inference result may be lost, because there is no way to check from
    outside whether newly started nodes have discovered each other.

    :param known: waits up to the given number of seconds for the result.
    :param timeout: overall timeout in seconds.
    :param again: interval between images, in seconds.
    """
    deadline = time.monotonic() + timeout
    while (left := deadline - time.monotonic()) > 0:
        show()
        if known(min(left, again)):
            return True
    return False


def _decided_confidence(decision: Decision | None) -> float | None:
    if decision is None or decision.status is not Status.DECIDED:
        return None
    return decision.confidence


def _quiet(folder: Path) -> Mapping[str, str]:
    return {
        'RCUTILS_COLORIZED_OUTPUT': '0',
        'ROS_LOG_DIR': str((folder / 'log').resolve()),
        # For small models on a machine with many processes, one thread each is fastest.
        'OMP_NUM_THREADS': '1',
        'OPENBLAS_NUM_THREADS': '1',
    }


def _wait_ready(is_ready: Callable[[], bool]) -> bool:
    deadline = time.monotonic() + READY_S
    while time.monotonic() < deadline:
        if is_ready():
            return True
        time.sleep(0.05)
    return False


class _Course:
    """The sequence of signs, including the leader's kill and restart."""

    def __init__(
        self,
        options: DemoOptions,
        model: TrainedModel,
        stage: Stage,
        supervisor: Supervisor,
        robots: tuple[str, ...],
        say: Callable[[str], None],
        watch: Callable[[Moment], None],
    ) -> None:
        self._options = options
        self._stage = stage
        self._supervisor = supervisor
        self._robots = robots
        self._live = list(robots)
        self._say = say
        self._watch = watch
        self._random = np.random.default_rng(options.seed + 1)
        self._outcome = DemoOutcome(SignScore(robots), model)
        self._back = ''

    def run(self) -> DemoOutcome:
        """Show all signs, run the live part and compare the logs."""
        signs = self._options.signs
        kill_at, return_at = signs // 2, signs - signs // 4
        order = self._random.permutation(len(self._outcome.model.signs))
        for number in range(signs):
            if number == kill_at:
                self._kill(number)
            if number == return_at and self._outcome.killed is not None:
                self._back = self._outcome.killed[1]
                self._say(f'sign {number}: {self._back} is started again')
                nodes = (CONSENSUS_NODE, INFERENCE_NODE)
                self._supervisor.start([f'{self._back}/{node}' for node in nodes])
            self._welcome(number)
            decision = self._sign(number, int(order[number % len(order)]))
            leader = self._stage.leader(self._live)
            self._watch(Moment(self._outcome.score, tuple(self._live), leader, decision))
            time.sleep(self._options.pace)
        self._await_return(signs)
        if self._options.hold_s is not None:
            self._run_live_part(self._options.hold_s)
        self._compare()
        return self._outcome

    def _run_live_part(self, hold_s: float) -> None:
        self._say('live: switching to cameras that run all the time ...')
        self._supervisor.start([f'{robot}/{LIVE_NODE}' for robot in self._live])
        self._supervisor.stop([f'{robot}/{INFERENCE_NODE}' for robot in self._live])
        signs = clearest_signs(self._outcome.model, self._random)
        if not _wait_ready(lambda: all(map(self._stage.sees_live, self._live))):
            raise RuntimeError(f'{LIVE_NODE} did not start on all robots within {READY_S:g} s')
        outcome = LivePart(self._stage, self._live, self._random, self._say).run(signs, hold_s)
        self._outcome.live = outcome
        self._outcome.faults += outcome.faults

    def _kill(self, number: int) -> None:
        leader = self._stage.leader(self._live)
        self._say(f'sign {number}: {leader}, the leader, is killed with -9')
        self._supervisor.kill([leader])
        self._live.remove(leader)
        self._stage.forget(leader)
        self._outcome.killed = (number, leader)

    def _welcome(self, number: int) -> None:
        """Mark the killed robot as live once it has rejoined."""
        if self._back and self._stage.ready((*self._live, self._back)):
            self._say(f'sign {number}: {self._back} takes part again')
            self._live.append(self._back)
            self._live.sort(key=self._robots.index)
            self._outcome.returned = (number, self._back)
            self._back = ''

    def _await_return(self, number: int) -> None:
        if self._back and not _wait_ready(lambda: self._stage.ready(self._robots)):
            self._outcome.faults.append(f'{self._back} did not come back within {READY_S:g} s')
            self._back = ''
        self._welcome(number)

    def _sign(self, number: int, which: int) -> Decision | None:
        stage, model = self._stage, self._outcome.model
        truth = LABELS[int(model.truths[which])]
        frame_id = f'sign_{number:04d}'
        subject = f'sign/{frame_id}'
        pictures = {
            robot: look(scene_of(model.signs[which]), view_of(index), self._random)
            for index, robot in enumerate(self._robots)
        }
        live = set(self._live)

        def show() -> None:
            # A restarting robot has its camera before this process learns that it takes part.
            for robot in filter(None, (*self._live, self._back)):
                stage.show(robot, pictures[robot], frame_id)

        def decided() -> bool:
            return live <= stage.decisions.get(subject, {}).keys()

        began = time.monotonic()
        known = keep_showing(show, lambda seconds: stage.wait(decided, seconds))
        latency = time.monotonic() - began
        with stage.changed:
            decisions = dict(stage.decisions.get(subject, {}))
        decision = next(iter(decisions.values()), None)
        taking_part = live.union(decision.voters if decision else ())
        # Beliefs and decisions use different topics, so a belief can arrive after the decision that
        # includes it.
        stage.wait(lambda: taking_part <= stage.beliefs.get(subject, {}).keys(), 0.2)
        with stage.changed:
            beliefs = {r: b for r, b in stage.beliefs.get(subject, {}).items() if r in taking_part}
        if not known:
            silent = ', '.join(sorted(live - decisions.keys()))
            self._outcome.faults.append(f'{subject} was not decided within {DECISION_S:g} s at '
                                        f'{silent}')  # fmt: skip
        if len({d.choice for d in decisions.values()}) > 1:
            self._outcome.faults.append(f'robots disagree on {subject}: {decisions}')
        if self._outcome.killed is not None and number - self._outcome.killed[0] < 3:
            self._outcome.failover = max(self._outcome.failover, latency)
        self._outcome.score.signs.append(
            Sign(
                number=number,
                truth=truth,
                guesses={robot: guess(values, LABELS) for robot, values in beliefs.items()},
                central=fuse_centrally(beliefs, LABELS),
                decided='' if decision is None else decision.choice,
                latency=latency if known else math.nan,
                confidence=_decided_confidence(decision),
            )
        )
        return decision

    def _read_logs(self) -> dict[str, tuple[str, list[Decision]]]:
        """Read every robot's log, and retry if a decision was made in the meantime."""
        deadline = time.monotonic() + DECISION_S
        while True:
            logs = {robot: self._stage.read_log(robot) for robot in self._live}
            if len({digest for digest, _ in logs.values()}) == 1 or time.monotonic() > deadline:
                return logs

    def _compare(self) -> None:
        """Compare the robots' logs and check that they contain every reported decision."""
        logs = self._read_logs()
        digests = {digest for digest, _ in logs.values()}
        entries = {
            robot: [(d.index, d.term, d.subject, d.revision, d.choice) for d in decisions]
            for robot, (_, decisions) in logs.items()
        }
        faults = self._outcome.faults
        if len(digests) != 1 or len({tuple(log) for log in entries.values()}) != 1:
            lengths = {robot: len(log) for robot, log in entries.items()}
            faults.append(f'the robots hold different logs: {lengths}, digests {sorted(digests)}')
        self._outcome.digest, self._outcome.log = next(iter(logs.values()))
        in_log = {(index, subject, choice) for index, _, subject, _, choice in
                  next(iter(entries.values()))}  # fmt: skip
        for told in self._stage.decisions.values():
            for robot, decision in told.items():
                if (decision.index, decision.subject, decision.choice) not in in_log:
                    faults.append(f'{robot} said that {decision.subject} was decided; it is lost')
        if set(self._live) != set(self._robots):
            faults.append(f'not all robots are there: {", ".join(self._live)}')
