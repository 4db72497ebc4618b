"""The subscription by which a node gets the keys that `swarm tune` has set for it."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import msgspec
from rclpy.callback_groups import CallbackGroup
from std_msgs.msg import String

from swarm_consensus.core.decide.policy.fitted_keys import FittedKeys, shown
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.inference.pushed.offers import FILE_SETTINGS


class TunedKeys:
    """
    Subscribes to `model_calibration`.

    :param changed: called in the executor's thread after each change.
    """

    def __init__(
        self, node: ManagedNode, group: CallbackGroup, changed: Callable[[], None] | None = None
    ) -> None:
        self._node = node
        self._changed = changed
        self._keys: dict[str, Any] = {}
        self._subscription = node.create_subscription(
            String, 'model_calibration', self._on_message, latched_qos(1), callback_group=group
        )

    def overrides(self, *, is_pushed: bool = False) -> dict[str, Any]:
        """Return the parameters to replace. A pushed file gets none that describe another file."""
        keys = self._keys
        return {key: keys[key] for key in keys if not (is_pushed and key in FILE_SETTINGS)}

    def destroy(self) -> None:
        """Destroy the subscription."""
        self._node.destroy_subscription(self._subscription)

    def _on_message(self, message: String) -> None:
        logger = self._node.get_logger()
        try:
            by_node = msgspec.json.decode(message.data, type=dict[str, FittedKeys])
        except (msgspec.DecodeError, RecursionError) as error:
            logger.warning(f'ignoring a message on model_calibration: {error}')
            return
        own = by_node.get(self._node.get_name(), FittedKeys())
        if own.problem:
            logger.warning(f'ignoring a message on model_calibration: {own.problem}')
            return
        if own.keys == self._keys:
            return
        self._keys = own.keys
        if self._changed is not None:
            self._changed()
        listed = ', '.join(f'{key} = {shown(tuned)}' for key, tuned in own.keys.items())
        logger.info(f'tuned keys of the model in swarm.yaml: {listed or "none"}')
