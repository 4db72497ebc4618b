"""The topics on which inference_node gets pushed files and tuned keys, and reports on files."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

import msgspec
from rclpy.callback_groups import CallbackGroup
from std_msgs.msg import String

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.policy.fitted_keys import PIXEL_KEYS
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.qos import latched_qos, reliable_qos
from swarm_consensus.inference.errors import FrameError, ModelError
from swarm_consensus.inference.loading import Network
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.node.output import ActiveModel
from swarm_consensus.inference.node.tuned_keys import TunedKeys
from swarm_consensus.inference.node.validation import validate_inference
from swarm_consensus.inference.pushed.offers import (
    FileOffer,
    ModelAssignment,
    RunnerStatus,
    model_name,
)
from swarm_consensus.inference.subjects.questions import has_subject_labels

if TYPE_CHECKING:
    from swarm_consensus.inference.node.model_switch import ModelSwitch


class ModelTopics:
    """
    Subscribes to `model_assignments`, and publishes `model_status` after the first of them.

    :param swap: as in `ModelSwitch`.
    :param retuned: called after `swarm tune` has changed a key of this node.
    :ivar switch: None in a swarm that has never used `swarm models`.
    """

    def __init__(
        self,
        node: ManagedNode,
        group: CallbackGroup,
        values: Mapping[str, Any],
        swap: Callable[[Network, FileOffer], None],
        retuned: Callable[[], None],
    ) -> None:
        self.switch: ModelSwitch | None = None
        self._node = node
        self._values = values
        self._swap = swap
        self._tuned = TunedKeys(node, group, retuned)
        # The model whose preprocessing was last changed, and the keys that it got.
        self._tuned_model: Network | None = None
        self._pixel_keys: dict[str, Any] = {}
        self._publisher = node.create_lifecycle_publisher(String, 'model_status', reliable_qos(1))
        self._subscription = node.create_subscription(
            String, 'model_assignments', self._on_assignments, latched_qos(1), callback_group=group
        )

    def overrides(self, loaded: ActiveModel) -> dict[str, Any]:
        """Return the parameters that `swarm tune` and a push replace for a model."""
        return {**self._tuned.overrides(is_pushed=bool(loaded.revision)), **loaded.overrides}

    def tune_pixels(self, loaded: ActiveModel) -> None:
        """
        Give the model of swarm.yaml the tuned preprocessing; call it before each frame.

        :raises FrameError: the model cannot take it, so its results would be wrong.
        """
        model = loaded.model
        if loaded.revision or not isinstance(model, LoadedModel) or not model.spec.input.is_picture:
            return
        tuned = self._tuned.overrides()
        keys = {key: tuned[key] for key in PIXEL_KEYS if key in tuned}
        if keys == (self._pixel_keys if model is self._tuned_model else {}):
            return
        try:
            model.set_preprocessing(validate_inference({**self._values, **keys}))
        except (ModelError, ValueError) as error:
            raise FrameError(f'the tuned preprocessing does not fit the model: {error}') from error
        self._tuned_model = model
        self._pixel_keys = keys

    def report(self, loaded: ActiveModel) -> None:
        """Publish the status, given the running model."""
        if self.switch is not None:
            # These come from one object, because the switch changes the model in another thread.
            status = replace(
                self.switch.status,
                revision=loaded.revision,
                sha256=loaded.model.info.sha256,
                preprocessing=self.switch.preprocessing_of(loaded.model, loaded.revision),
            )
            self._publisher.publish(String(data=msgspec.json.encode(status).decode()))

    def destroy(self) -> None:
        """Stop the switch, and destroy the entities."""
        self._tuned.destroy()
        self._node.destroy_subscription(self._subscription)
        if self.switch is not None:
            self.switch.stop()
        self._node.destroy_lifecycle_publisher(self._publisher)

    def _on_assignments(self, message: String) -> None:
        from swarm_consensus.inference.node.model_switch import ModelSwitch

        node = self._node
        try:
            assignments = msgspec.json.decode(message.data, type=dict[str, ModelAssignment])
        except (msgspec.DecodeError, RecursionError) as error:
            node.get_logger().warning(f'ignoring a message on model_assignments: {error}')
            return
        assignment = assignments.get(model_name(self._values), ModelAssignment())
        if self.switch is None:
            # The subject that is reported here takes the labels of a pushed file.
            subject = self._values['subject'] if has_subject_labels(self._values) else ''
            status = RunnerStatus(node.get_name(), subject)
            self.switch = ModelSwitch(
                status, self._values, self._tuned, assignment, self._swap, node.raise_in_executor
            )
        self.switch.assign(assignment)
