"""
Subjects in consensus_node: services `propose` and `read`, the action `decide` and the topics
`decision` and `estimate`.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any, ClassVar

from builtin_interfaces.msg import Time
from rclpy.action import ActionServer, CancelResponse, GoalResponse
from rclpy.action.server import ServerGoalHandle

from swarm_consensus.action import Decide
from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.decide.beliefs.messages import (
    DecideCancelled,
    DecideProgress,
    DecideRequest,
    DecisionMade,
    DecisionReadRequest,
    DecisionRepeated,
    DecisionsRestored,
    DecisionUpdated,
    ProposeRequest,
    ProposeResponse,
    StampedProposal,
    StampedReading,
    failed_read,
)
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.decide.values import types
from swarm_consensus.core.decide.values.types import Level, Status, no_answer
from swarm_consensus.core.ros import convert
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.qos import REQUESTS, latched_qos
from swarm_consensus.core.ros.same_fields import from_message, to_message
from swarm_consensus.msg import Decision, Estimate
from swarm_consensus.srv import Propose, Read


class SubjectServices(NodePart):
    """Node part for subjects."""

    outputs: ClassVar[tuple[type, ...]] = (
        DecisionMade,
        DecisionRepeated,
        DecisionUpdated,
        DecisionsRestored,
        DecideProgress,
    )

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        self._goals: dict[int, ServerGoalHandle] = {}
        self._depth: int = context.values['decision_depth']
        self._decisions = self._advertise(Decision, 'decision', latched_qos(self._depth))
        self._policies = Policies(context.config.policies)
        if any(policy.numbers for policy in context.config.policies):
            self._estimates = self._advertise(Estimate, 'estimate', latched_qos(self._depth))
        self._serve(
            Propose,
            'propose',
            self._on_propose,
            partial(self._submit_from_channel, StampedProposal),
        )
        action = ActionServer(
            self._node,
            Decide,
            'decide',
            self._on_decide,
            callback_group=self._group,
            goal_service_qos_profile=REQUESTS,
            result_service_qos_profile=REQUESTS,
            goal_callback=self._on_goal,
            cancel_callback=self._on_cancel,
        )
        self._destroyers.append(action.destroy)

    def create_read_service(self) -> None:
        """Offer the service by which clients find the robot."""
        self._serve(Read, 'read', self._on_read, partial(self._submit_from_channel, StampedReading))

    def end(self) -> None:
        """Drop the goals; their pending requests finish on their own."""
        super().end()
        self._goals.clear()

    def deliver(self, output: DecisionMade | DecisionsRestored | DecideProgress) -> None:
        """Publish a decision, or send progress feedback to a goal."""
        if isinstance(output, DecisionUpdated):
            # The event log, recall and the metrics have the revision already.
            stamp = self._current_stamp()
            self._decisions.publish_untapped(convert.decision_to_message(output.decision, stamp))
            self._publish_estimate(output.decision, stamp)
        elif isinstance(output, DecisionMade):
            if self._driver is not None:
                # The leader notifies its followers first, since they are waiting for the same
                # decision.
                self._driver.flush()
            stamp = Time() if type(output) is DecisionRepeated else self._current_stamp()
            self._decisions.publish(convert.decision_to_message(output.decision, stamp))
            self._publish_estimate(output.decision, stamp)
        elif isinstance(output, DecisionsRestored):
            # These are no events: they have no time, and the event log, recall and the metrics
            # must not take them. They see the expired ones, to recognize a return.
            for decision in output.decisions[-self._depth :]:
                message = convert.decision_to_message(decision, Time())
                if decision.expired:
                    self._decisions.publish(message)
                else:
                    self._decisions.publish_untapped(message)
                self._publish_estimate(decision, Time())
        else:
            self._requests.call_in_order(self._publish_feedback, output)

    def _publish_estimate(self, decision: types.Decision, stamp: Time) -> None:
        policy = self._policies.find(decision.subject)
        if policy is not None and policy.numbers:
            self._estimates.publish(convert.estimate_to_message(decision, policy.numbers, stamp))

    def _current_stamp(self) -> Time:
        return self._node.get_clock().now().to_msg()

    # -- services ---------------------------------------------------------------------------------

    def _submit_from_channel(
        self, stamped: type, request: Any, respond: Callable[[Any], None]
    ) -> None:
        """Submit a request from the local channel, and add a timestamp to its response."""
        clock = self._node.get_clock()
        self._requests.submit(request, lambda x: respond(stamped(x, clock.now().nanoseconds)))

    async def _on_propose(
        self, request: Propose.Request, response: Propose.Response
    ) -> Propose.Response:
        answer = await self._requests.change(
            lambda key: ProposeRequest(
                key=key,
                subject=request.subject,
                choice=request.choice,
                value=request.value.tobytes(),
                expected_revision=request.expected_revision,
                request_id=request.request_id,
                timeout_ns=duration_ns(request.timeout),
            ),
            lambda *why: ProposeResponse(0, no_answer(request.subject, Level.COMMITTED, *why)),
        )
        response.decision = convert.decision_to_message(answer.decision, self._current_stamp())
        response.request_id = request.request_id
        return response

    async def _on_read(self, request: Read.Request, response: Read.Response) -> Read.Response:
        timeout_ns = duration_ns(request.timeout)
        answer = await self._ask(
            lambda key: from_message(DecisionReadRequest, request, key=key, timeout_ns=timeout_ns)
        ) or failed_read(0, Status.REFUSED, INACTIVE)
        stamp = self._current_stamp()
        decisions = [convert.decision_to_message(each, stamp) for each in answer.decisions]
        return to_message(response, answer, decisions=decisions)

    # -- action -----------------------------------------------------------------------------------

    def _on_goal(self, _request: Decide.Goal) -> GoalResponse:
        return GoalResponse.REJECT if self._driver is None else GoalResponse.ACCEPT

    def _on_cancel(self, goal: ServerGoalHandle) -> CancelResponse:
        for key, waiting in self._goals.items():
            if waiting.goal_id == goal.goal_id and self._node.executor is not None:
                # Defer the cancellation until the goal has entered the canceling state.
                self._node.executor.create_task(self._cancel_goal, key)
        return CancelResponse.ACCEPT

    def _cancel_goal(self, key: int) -> None:
        if self._driver is not None:
            self._driver.put(DecideCancelled(key))
        self._requests.cancel(key)

    async def _on_decide(self, goal: ServerGoalHandle) -> Decide.Result:
        wanted = goal.request
        asked = 0

        def request(key: int) -> DecideRequest:
            nonlocal asked
            asked = key
            self._goals[key] = goal
            return DecideRequest(
                key=key,
                subject=wanted.subject,
                revision_min=wanted.revision_min,
                timeout_ns=duration_ns(wanted.timeout),
            )

        refusal = await self._node.goal_rejection_reason()
        answer = None if refusal else await self._ask(request)
        self._goals.pop(asked, None)
        decision = (
            no_answer(wanted.subject, Level.COMMITTED, Status.REFUSED, refusal or INACTIVE)
            if answer is None
            else answer.decision
        )
        if goal.is_cancel_requested:
            goal.canceled()
        elif decision.status.answered:
            goal.succeed()
        else:
            goal.abort()
        return Decide.Result(decision=convert.decision_to_message(decision, self._current_stamp()))

    def _publish_feedback(self, progress: DecideProgress) -> None:
        goal = self._goals.get(progress.key)
        if goal is None or not goal.is_active:
            return
        feedback = to_message(Decide.Feedback(), progress.view, has_quorum=progress.has_quorum)
        goal.publish_feedback(feedback)
