"""A ROS node in the test process that monitors and queries all robots of a swarm."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
import math
import time
from types import TracebackType
from typing import Any

from action_msgs.msg import GoalStatus
from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy
from rclpy.task import Future

from swarm_consensus.action import Decide
from swarm_consensus.core.ros.convert import stamp_to_ns
from swarm_consensus.core.ros.patches.action_client import ActionClient
from swarm_consensus.msg import Belief, Decision, SwarmStatus
from swarm_consensus.srv import Propose, Read
from swarm_testing.node_probe import NodeProbe
from swarm_testing.robot_processes import LABELS

DECIDED = Decision.STATUS_DECIDED
NO_QUORUM = Decision.STATUS_NO_QUORUM
# Far longer than a commit takes, so requests do not time out on a busy machine.
REQUEST_S = 60.0

LATCHED = QoSProfile(
    depth=1000, reliability=ReliabilityPolicy.RELIABLE, durability=DurabilityPolicy.TRANSIENT_LOCAL
)
FRAMES = QoSProfile(depth=1000, reliability=ReliabilityPolicy.BEST_EFFORT)


@dataclass(slots=True)
class Goal:
    """
    A `Decide` goal that has been sent.

    :param answer: the action's result; None until it has finished.
    """

    handle: Any
    feedback: list[Any]
    result: Future

    @property
    def done(self) -> bool:
        """Whether the action has finished."""
        return self.result.done()

    @property
    def decision(self) -> Any:
        """The decision in the action's result."""
        return self.result.result().result.decision

    @property
    def succeeded(self) -> bool:
        """Whether the action succeeded."""
        return bool(self.result.result().status == GoalStatus.STATUS_SUCCEEDED)

    @property
    def aborted(self) -> bool:
        """Whether the action was aborted."""
        return bool(self.result.result().status == GoalStatus.STATUS_ABORTED)

    @property
    def cancelled(self) -> bool:
        """Whether the action was cancelled."""
        return bool(self.result.result().status == GoalStatus.STATUS_CANCELED)


class SwarmProbe(NodeProbe):
    """
    Probe that receives every robot's decision, swarm_status and diagnostics, and sends requests.

    :param robots: robot names, which are also their namespaces.

    :ivar decisions: messages that each robot published on `decision`, in order.
    :ivar statuses: latest swarm_status of each robot.
    :ivar diagnostics: latest diagnostic status of each robot.
    """

    def __init__(self, robots: Sequence[str], name: str = 'swarm_probe') -> None:
        super().__init__('/', name)
        self.robots = list(robots)
        self.decisions: dict[str, list[Any]] = defaultdict(list)
        self.statuses: dict[str, Any] = {}
        # Statuses stamped before this time are ignored; ns since the epoch, by robot.
        self._forgotten_ns: dict[str, int] = {}
        self.diagnostics: dict[str, DiagnosticStatus] = {}
        self._beliefs = {}
        self._propose = {}
        self._read = {}
        self._decide: dict[str, ActionClient] = {}
        self._sequence = 0
        for robot in self.robots:
            self._beliefs[robot] = self.publisher(Belief, f'/{robot}/belief', 100)
            self._propose[robot] = self.node.create_client(Propose, f'/{robot}/propose')
            self._read[robot] = self.node.create_client(Read, f'/{robot}/read')
            self.node.create_subscription(
                Decision, f'/{robot}/decision', self.decisions[robot].append, LATCHED
            )
            self.node.create_subscription(
                SwarmStatus, f'/{robot}/swarm_status', self._on_status(robot), LATCHED
            )
        self.node.create_subscription(DiagnosticArray, '/diagnostics', self._on_diagnostics, 100)

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        for client in self._decide.values():
            client.destroy()
        super().__exit__(kind, error, trace)

    def _on_status(self, robot: str) -> Callable[[Any], None]:
        def hear(message: Any) -> None:
            if stamp_to_ns(message.stamp) >= self._forgotten_ns.get(robot, 0):
                self.statuses[robot] = message

        return hear

    def _on_diagnostics(self, message: DiagnosticArray) -> None:
        for status in message.status:
            self.diagnostics[status.hardware_id] = status

    # -- swarm status ------------------------------------------------------------------------------

    def forget(self, robots: Iterable[str]) -> None:
        """
        Drop the statuses of robots, so that only new ones count.

        Statuses that were queued while this probe was not spinning are dropped too.
        """
        now_ns = time.time_ns()
        for robot in robots:
            self.statuses.pop(robot, None)
            self._forgotten_ns[robot] = now_ns

    def wait_until_ready(
        self, robots: Iterable[str] | None = None, alive: Iterable[str] | None = None
    ) -> None:
        """
        Wait until the robots share a leader, reach each other and are matched with this probe.

        :param robots: robots to wait for; None for all.
        :param alive: robots that they must report as alive; None uses `robots`.
        """
        wanted = list(self.robots if robots is None else robots)
        heard = sorted(wanted if alive is None else alive)

        def ready() -> bool:
            if any(robot not in self.statuses for robot in wanted):
                return False
            statuses = [self.statuses[robot] for robot in wanted]
            return (
                len({status.leader for status in statuses}) == 1
                and statuses[0].leader in heard
                and all(status.has_quorum and sorted(status.alive) == heard for status in statuses)
                and all(self._beliefs[robot].get_subscription_count() > 0 for robot in wanted)
                and all(self._propose[robot].service_is_ready() for robot in wanted)
                and all(self._read[robot].service_is_ready() for robot in wanted)
            )

        self.wait_for(ready)
        # Matching was checked only on this side. A restarted robot may not have discovered the
        # probe yet, or the match may be with its killed process. A response confirms both
        # directions.
        for robot in wanted:
            self.insist_on_reading(robot, linearizable=False)

    def wait_until_matched(self, robot: str) -> None:
        """
        Wait until a robot has matched all subscriptions and clients that this probe has now.

        Until then, its responses and volatile messages are lost. DDS announces a participant's
        readers in order, so a response to a new client confirms the older ones.
        """
        self.call(Read, f'/{robot}/read', Read.Request(linearizable=False), again=True)

    def leader(self, robots: Iterable[str] | None = None) -> str:
        """Wait until the robots report the same leader, and return it."""
        wanted = list(self.robots if robots is None else robots)

        def agreed() -> str:
            leaders = {self.statuses[r].leader if r in self.statuses else '' for r in wanted}
            return next(iter(leaders)) if len(leaders) == 1 else ''

        return str(self.wait_for(agreed))

    def wait_for_equal_logs(self, robots: Iterable[str] | None = None) -> tuple[int, str]:
        """Wait until the robots have applied the same log; return (index, digest)."""
        wanted = list(self.robots if robots is None else robots)

        def logs() -> set[tuple[int, str]]:
            answers = [self.insist_on_reading(r, linearizable=False) for r in wanted]
            return {(answer.applied_index, answer.applied_digest) for answer in answers}

        found: set[tuple[int, str]] = set()

        def equal() -> bool:
            found.clear()
            found.update(logs())
            return len(found) == 1

        self.wait_for(equal)
        return found.pop()

    # -- beliefs and decisions --------------------------------------------------------------------

    def believe(
        self,
        robot: str,
        choice: str,
        subject: str = 'animal',
        probability: float = 0.9,
        labels: Sequence[str] = LABELS,
    ) -> None:
        """Publish a belief stamped with the current time, as a robot's inference would."""
        other = (1.0 - probability) / (len(labels) - 1)
        self._sequence += 1
        message = Belief(robot=robot, subject=subject, labels=list(labels))
        message.header.stamp = self.node.get_clock().now().to_msg()
        message.log_likelihood = [
            math.log(probability if label == choice else other) for label in labels
        ]
        message.sequence = self._sequence
        self._beliefs[robot].publish(message)

    def keep_believing(
        self, robot: str, choice: str, listeners: int = 1, repeats: int = 4, **more: Any
    ) -> None:
        """
        Publish a belief repeatedly, as a running sensor would.

        Beliefs are best effort, so a newly matched subscriber may miss the first one.

        :param listeners: number of subscribers to wait for.
        :param more: as for `believe`.
        """
        publisher = self._beliefs[robot]
        self.wait_for(lambda: publisher.get_subscription_count() >= listeners)
        for _ in range(repeats):
            self.believe(robot, choice, **more)
            self.turn(0.2)

    def published(self, robot: str, subject: str, status: int = DECIDED) -> list[Any]:
        """Return the decisions that a robot published for a subject with the given status."""
        return [d for d in self.decisions[robot] if (d.subject, d.status) == (subject, status)]

    def wait_for_decision(
        self, subject: str, robots: Iterable[str] | None = None, status: int = DECIDED
    ) -> dict[str, Any]:
        """Wait until the robots publish a decision on a subject; return the latest of each."""
        wanted = list(self.robots if robots is None else robots)
        self.wait_for(lambda: all(self.published(robot, subject, status) for robot in wanted))
        return {robot: self.published(robot, subject, status)[-1] for robot in wanted}

    # -- requests ----------------------------------------------------------------------------------

    def propose(self, robot: str, subject: str, choice: str, **fields: Any) -> Future:
        """Send a proposal to a robot; the timeout defaults to REQUEST_S."""
        fields.setdefault('timeout', REQUEST_S)
        request = Propose.Request(subject=subject, choice=choice, **fields)
        return self._propose[robot].call_async(request)

    def proposed(self, future: Future) -> Any:
        """Wait for the answer to a proposal and return its decision."""
        self.wait_for(future.done)
        return future.result().decision

    def read(self, robot: str, subject: str = '', **fields: Any) -> Future:
        """Read a subject or the log from a robot; the timeout defaults to REQUEST_S."""
        fields.setdefault('timeout', REQUEST_S)
        return self._read[robot].call_async(Read.Request(subject=subject, **fields))

    def read_result(self, future: Future) -> Any:
        """Wait for the answer to a read and return it."""
        self.wait_for(future.done)
        return future.result()

    def insist_on_reading(self, robot: str, **fields: Any) -> Any:
        """Read with retries (see `insist`) and return the response."""
        return self.insist(lambda: self.read(robot, **fields))

    def log(self, robot: str) -> list[Any]:
        """Return all decisions in the log of a robot, read linearizably."""
        decisions: list[Any] = []
        while True:
            start = decisions[-1].index + 1 if decisions else 1
            answer = self.insist_on_reading(robot, from_index=start, count_max=500)
            assert answer.status == DECIDED, (robot, answer.status, answer.reason)
            if not answer.decisions:
                return decisions
            decisions += answer.decisions

    def decide(self, robot: str, subject: str, **fields: Any) -> Goal:
        """Send a `Decide` goal to a robot and wait until it is accepted."""
        if robot not in self._decide:
            self._decide[robot] = ActionClient(self.node, Decide, f'/{robot}/decide')
            self.wait_until_matched(robot)
        client = self._decide[robot]
        self.wait_for(client.server_is_ready)
        feedback: list[Any] = []
        sent = client.send_goal_async(
            Decide.Goal(subject=subject, **fields), lambda m: feedback.append(m.feedback)
        )
        self.wait_for(sent.done)
        handle = sent.result()
        assert handle.accepted, f'{robot} rejected the goal'
        return Goal(handle, feedback, handle.get_result_async())
