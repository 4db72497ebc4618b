"""Logs one warning for each subject that a model of this robot feeds without a `correlation`."""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.core.decisions.independence import independence_warning
from swarm_consensus.core.decisions.settings import serving, subject_parameter_name
from swarm_consensus.core.runtime_types.config import RuntimeConfig


class IndependenceLog:
    """
    The warnings that are not logged yet.

    :param is_given: returns whether the user has set a parameter; an explicit 0 needs no warning.
    """

    def __init__(
        self, config: RuntimeConfig, is_given: Callable[[str], bool], warn: Callable[[str], object]
    ) -> None:
        self._warn = warn
        self._subjects = {policy.name for policy in config.policies}
        self._pending = {
            policy.name: independence_warning(
                policy.name,
                fusion=policy.fusion,
                gossip=policy.gossip.value,
                has_numbers=bool(policy.numbers),
                robots=len(config.robots),
            )
            for policy in config.policies
            if not policy.correlation
            and not is_given(subject_parameter_name(policy.name, 'correlation'))
        }

    def on_model(self, subject: str) -> None:
        """Record that a model gives beliefs about a subject."""
        if warning := self._pending.pop(serving(self._subjects, subject), ''):
            self._warn(warning)
