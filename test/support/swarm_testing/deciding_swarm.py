"""A swarm on virtual time with the subject `sign`, for tests of the replicated state's size."""

from __future__ import annotations

from typing import Any

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, ProposeRequest, ProposeResponse
from swarm_consensus.core.decide.values.types import ANY_REVISION, Decision
from swarm_consensus.core.log.state.replicated import ReplicatedState
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.robot_settings import settings_of


class DecidingSwarm(InProcessSwarm):
    """A swarm that has a leader; the arguments are parts of swarm.yaml."""

    def __init__(self, policy: str = '', consensus: str = '', robots: int = 3) -> None:
        text = (
            f'swarm: team\nrobots: {robots}\nconsensus: {{{consensus}}}\n'
            f'subjects:\n  sign: {{labels: [go, stop], {policy}}}\n'
        )
        super().__init__(settings_of(parse_swarm(text, 'swarm.yaml')), slot_ns=MILLISECOND)
        self.outputs: list[Any] = []
        self.listen(lambda now_ns, robot, output: self.outputs.append(output))
        self.first_leader = self.run_until_led()
        self.followers = [robot for robot in self.robots if robot != self.first_leader]
        self.run(1)

    def state(self, robot: str = '') -> ReplicatedState:
        """Return the state of a robot, by default of the first leader."""
        return self.world.runtime(robot or self.first_leader).state

    def subjects(self, robot: str = '') -> set[str]:
        """Return the subjects that have a decision."""
        return set(self.state(robot).ledger.in_force)

    def codes(self) -> set[str]:
        """Return the codes of the first leader's findings."""
        features = self.world.runtime(self.first_leader).features.all
        return {each.code for feature in features for each in feature.findings(self.world.now_ns)}

    def see(self, subject: str, *robots: str) -> None:
        """Give the robots, by default all, a sure belief."""
        for robot in robots or self.robots:
            self.put(robot, BeliefSeen(subject, 0, (-7.0, 0.0), 0))

    def ask(self, request: Any, response: type) -> Any:
        """Return the first leader's response to a request."""
        self.outputs.clear()
        self.put(self.first_leader, request)
        self.run(0.05)
        return next(each for each in self.outputs if isinstance(each, response))

    def propose(self, subject: str, choice: str = 'go', value: bytes = b'') -> Decision:
        """Propose a value, and return the answer."""
        request = ProposeRequest(1, subject, choice, value, ANY_REVISION, '', SECOND)
        return self.ask(request, ProposeResponse).decision

    def restart(self, *robots: str) -> None:
        """Crash and start the robots, by default all."""
        for robot in robots or self.robots:
            self.crash(robot)
            self.world.start(robot)
