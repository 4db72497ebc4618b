"""The requests that the jobs of a day make, and the waits for their answers."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from typing import Any

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_testing.simulations.months.swarm import PATIENCE_S, STEP_S, NightlySwarm

TIMEOUT_NS = int(PATIENCE_S * SECOND)
# A job that yields each thing for which it waits, as a text and a condition.
Waits = Generator[tuple[str, Callable[[], object]], None, Any]


class CrewUser:
    """
    Calls the robots of `crew`. A late or negative answer raises an AssertionError.

    :ivar begun: the conditions under which the work that runs beside other jobs has ended.
    """

    def __init__(self, swarm: NightlySwarm, crew: tuple[str, ...]) -> None:
        self.begun: dict[str, Callable[[], object]] = {}
        self._swarm = swarm
        self._crew = crew
        self._beside: list[Iterator[bool]] = []
        self._failures: list[str] = []
        swarm.before_step.append(self._step)

    def any(self) -> str:
        return self._swarm.random.choice(self._crew)

    def id(self) -> str:
        """Return a request id of any class."""
        digits = f'{self._swarm.random.getrandbits(128):032x}'
        return self._swarm.random.choice(('~', '', 'order ')) + digits

    @property
    def state(self):
        return self._swarm.robots[self._crew[0]].runtime.state

    def response(self, key: int, kind: type):
        return self._run(self._response(key, kind))

    def ask(self, response: type, request: type, *fields: object, robot: str = ''):
        return self._run(self.asking(response, request, *fields, robot=robot))

    def change(self, response: type, request: type, *operation: object, robot: str = ''):
        return self._run(self.changing(response, request, *operation, robot=robot))

    def call(self, robot: str, method: Callable[..., None], request: object):
        responses = self._swarm.robots[robot].call(method, request)
        return self._swarm.wait(f'a response to {type(request).__name__}', lambda: responses)[0]

    def _run(self, waits: Waits):
        while True:
            try:
                self._swarm.wait(*next(waits))
            except StopIteration as end:
                return end.value

    # -- jobs that run beside the others; they share their time and frames, and so cost little -----

    def _response(self, key: int, kind: type) -> Waits:
        virtual = self._swarm.virtual
        yield f'a {kind.__name__}', lambda: virtual.responses(key, kind)
        response = virtual.response(key, kind)
        answer = getattr(response, 'decision', response)
        assert getattr(answer, 'status', Status.DECIDED) == Status.DECIDED, response
        return response

    def asking(self, response: type, request: type, *fields: object, robot: str = '') -> Waits:
        key = self._swarm.virtual.request(robot or self.any(), request, *fields)
        return self._response(key, response)

    def changing(self, response: type, request: type, *operation: object, robot: str = '') -> Waits:
        return self.asking(response, request, *operation, self.id(), TIMEOUT_NS, robot=robot)

    def begin(self, job: Callable[[], Waits]) -> None:
        """Start a job that continues in each step of the swarm."""
        self._beside.append(self._steps(job))

    def _steps(self, job: Callable[[], Waits]) -> Iterator[bool]:
        virtual = self._swarm.virtual
        try:
            for what, condition in job():
                until_s = virtual.now_s + PATIENCE_S
                while not condition():
                    assert virtual.now_s < until_s, f'not within {PATIENCE_S:g} s: {what}'
                    yield True
        except AssertionError as error:
            self._failures.append(f'{job.__name__}: {error}')

    def _step(self) -> None:
        self._beside = [steps for steps in self._beside if next(steps, False)]

    def finish(self) -> None:
        """Wait for the jobs that run beside the others, and for `begun`."""
        while self._beside:
            self._swarm.run(STEP_S)
        failures, self._failures = self._failures, []
        begun, self.begun = self.begun, {}
        assert not failures, '; '.join(failures)
        for what, has_ended in begun.items():
            self._swarm.wait(what, has_ended)
