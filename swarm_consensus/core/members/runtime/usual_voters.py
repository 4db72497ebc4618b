"""
Tells the leader to which robots the votes return: those of swarm.yaml, or those a person chose.

A reserved key holds the names of a person's choice, and is empty for swarm.yaml. A leader that
finds no key stores the present voters.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence

from swarm_consensus.core.base.records import generation_start
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.members.runtime.voter_changes import first_membership

VOTERS_KEY = 'swarm_consensus/voters'
RETRY_NS = SECOND


class UsualVoters(Feature):
    """
    Keeps the key, and `RaftHost.usual_voters`.

    :param stores: the features that implement `put_reserved`.
    """

    def __init__(self, core: Core, stores: Sequence[Feature]) -> None:
        self._core = core
        self._stores = stores
        self._configured_voters = first_membership(core.config).voters
        # The voters that this robot has yet to store, and the time of its next attempt.
        self._chosen: tuple[str, ...] = ()
        self._retry_ns = 0
        core.raft.host.on_voters_chosen = self._on_voters_chosen

    def _on_voters_chosen(self, voters: tuple[str, ...]) -> None:
        self._chosen = voters

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Store a new choice, or pass the stored one to Raft."""
        core = self._core
        host = core.raft.host
        if not core.config.voters_max:
            return
        host.usual_voters = ()
        if self._chosen:
            self._store_choice(self._chosen, now_ns)
            return
        has_learners = bool(core.raft.membership.learners)
        leads = core.raft.leader == core.config.robot
        if leads and has_learners and core.state.term == core.raft.term:
            stored = self._stored_voters()
            if stored is None:
                self._chosen = core.raft.membership.voters
            else:
                host.usual_voters = stored.decode().split() if stored else self._configured_voters

    def _stored_voters(self) -> bytes | None:
        state = self._core.state
        item = state.keyvalue.get(VOTERS_KEY)
        if item is None:
            return None
        # A restore or a recovery has set new voters.
        return item.value if item.modified_index >= generation_start(state.index) else b''

    def _store_choice(self, voters: Collection[str], now_ns: int) -> None:
        raft = self._core.raft
        names = (
            b''
            if set(voters) == set(self._configured_voters)
            else ' '.join(sorted(voters)).encode()
        )
        is_outdated = set(voters) != set(raft.membership.voters)
        if names == self._stored_voters() or is_outdated or raft.excluded_by:
            self._chosen = ()
        elif now_ns >= self._retry_ns:
            self._retry_ns = now_ns + RETRY_NS
            for store in self._stores:
                store.put_reserved(VOTERS_KEY, names)
