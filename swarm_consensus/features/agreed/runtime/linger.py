"""The unpaced send path of the level `agreed`: new statements wait briefly for each other."""

from __future__ import annotations

from swarm_consensus.features.agreed.protocol.agreement import Agreement
from swarm_consensus.features.agreed.protocol.effects import AgreementEffects

# How long a robot waits to batch similar messages, unless all peers have been heard from. Robots
# send at nearly the same time, and each frame costs one signature plus one verification per peer.
LINGER_NS = 1_000_000
# With this many epochs in progress, their messages are batched. The linger time grows by LINGER_NS
# per EPOCHS_TOGETHER epochs, up to LINGER_FACTOR_MAX times.
EPOCHS_TOGETHER = 8
LINGER_FACTOR_MAX = 5


class Linger:
    """The batching delay of one robot."""

    def __init__(self, agreement: Agreement) -> None:
        self._agreement = agreement
        # Creation time of the oldest message waiting to be batched; -1 if there is none.
        self._since_ns = -1

    @property
    def due_ns(self) -> int | None:
        """Return when the pending batch must be sent; None if it is empty."""
        return None if self._since_ns < 0 else self._since_ns + self._linger_ns

    @property
    def _linger_ns(self) -> int:
        factor = 1 + self._agreement.running_count // EPOCHS_TOGETHER
        return LINGER_NS * min(factor, LINGER_FACTOR_MAX)

    def take_effects(self, now_ns: int, waits_for_budget: bool) -> AgreementEffects | None:
        """Return the agreement's effects, without the statements that still wait."""
        due_ns = self.due_ns
        hold = waits_for_budget or due_ns is None or now_ns < due_ns
        many = waits_for_budget or self._agreement.running_count >= EPOCHS_TOGETHER
        effects = self._agreement.take_effects(hold, many)
        if not self._agreement.has_unsent_statements:
            self._since_ns = -1
        elif self._since_ns < 0:
            self._since_ns = now_ns
        return effects
