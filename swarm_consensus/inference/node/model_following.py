"""
Link from inference_node to the model exchange, through the local consensus_node.

The node adopts decided parameters, tests candidates and publishes the results on `model_trial`.
"""

from __future__ import annotations

from collections.abc import Callable
import math

from rclpy.callback_groups import CallbackGroup
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy
from rclpy.qos_overriding_options import QoSOverridingOptions

from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.ordered_tasks import OrderedTasks
from swarm_consensus.inference.adoption import AdoptionAttempt
from swarm_consensus.inference.node.model_adoption import AdoptionRequest, ModelAdoption
from swarm_consensus.inference.trial import Score
from swarm_consensus.msg import ModelTrial, ModelVersion

TRIAL_DEPTH = 10
# Maximum number of models per consensus_node, which publishes one version for each.
VERSIONS_DEPTH = 64


class ModelFollowing:
    """
    Subscriptions and publisher for the model exchange, while the node is configured.

    :param model: name of the model in the exchange.
    :param model_hash: returns the hex SHA-256 of the current ONNX model.
    """

    def __init__(
        self,
        node: ManagedNode,
        group: CallbackGroup,
        robot: str,
        model: str,
        adoption: ModelAdoption,
        model_hash: Callable[[], str],
    ) -> None:
        self._node = node
        self._robot = robot
        self._model = model
        self._adoption = adoption
        self._model_hash = model_hash
        self._tasks = OrderedTasks()
        # Hash of the decided parameters last queued for adoption.
        self._asked = ''
        # Decided version that did not fit into the adoption queue yet.
        self._waiting: ModelVersion | None = None
        # The latest candidate and its trial result. consensus_node resends the candidate until it
        # receives the result.
        self._candidate: ModelVersion | None = None
        self._answer: ModelTrial | None = None
        reliable = QoSProfile(depth=TRIAL_DEPTH, reliability=ReliabilityPolicy.RELIABLE)
        latched = QoSProfile(
            depth=VERSIONS_DEPTH,
            reliability=ReliabilityPolicy.RELIABLE,
            durability=DurabilityPolicy.TRANSIENT_LOCAL,
        )
        overriding = QoSOverridingOptions.with_default_policies
        self._trials = node.create_lifecycle_publisher(
            ModelTrial, 'model_trial', reliable, qos_overriding_options=overriding()
        )
        self._subscriptions = [
            node.create_subscription(
                ModelVersion,
                topic,
                self._on_version,
                qos,
                callback_group=group,
                qos_overriding_options=overriding(),
            )
            for topic, qos in (('model_version', latched), ('model_candidate', reliable))
        ]

    def destroy(self) -> None:
        """Destroy the entities."""
        while self._subscriptions:
            self._node.destroy_subscription(self._subscriptions.pop())
        self._node.destroy_lifecycle_publisher(self._trials)

    def retry_waiting_version(self) -> None:
        """Retry a version that did not fit into the queue; call this periodically."""
        if self._waiting is not None:
            self._on_version(self._waiting)

    def _on_version(self, version: ModelVersion) -> None:
        if version.model != self._model:
            return
        if not version.candidate:
            self._waiting = None
            if version.revision == 0 or version.parameters_hash == self._asked:
                # Skip the initial parameters, which are already in use, and versions republished
                # because another model changed.
                return
        elif version == self._candidate:
            if self._answer is not None:
                self._trials.publish(self._answer)
            return
        executor = self._node.executor

        def done(attempt: AdoptionAttempt) -> None:
            if executor is not None:
                self._tasks.create(executor, self._report_attempt, version, attempt)

        request = AdoptionRequest(version.file, version.parameters_hash, version.candidate, done)
        taken = self._adoption.put(request)
        if version.candidate:
            # A candidate that was not queued will be resent.
            if taken:
                self._candidate = version
                self._answer = None
        elif taken:
            self._asked = version.parameters_hash
        else:
            self._waiting = version

    def _report_attempt(self, version: ModelVersion, attempt: AdoptionAttempt) -> None:
        if not self._subscriptions:
            return
        if attempt.reason:
            self._node.get_logger().warning(
                f'{"candidate" if version.candidate else "decided"} parameters '
                f'{version.parameters_hash[:12]} of model {version.model} refused: '
                f'{attempt.reason}'
            )
        trial = ModelTrial(
            stamp=self._node.get_clock().now().to_msg(),
            robot=self._robot,
            node=self._node.get_fully_qualified_name(),
            model=version.model,
            candidate=version.candidate,
            revision=version.revision,
            parameters_hash=version.parameters_hash,
            accepted=attempt.model is not None,
            reason=attempt.reason,
            model_hash=self._model_hash(),
            accuracy=accuracy(attempt.score),
            accuracy_before=accuracy(attempt.before),
        )
        if version == self._candidate:
            self._answer = trial
        self._trials.publish(trial)


def accuracy(score: Score | None) -> float:
    """Return the accuracy of a score, or NaN if there is no score."""
    return math.nan if score is None else score.accuracy
