"""
An independent reference model of the log: it applies each request once, in log order.

It favours clarity over speed, and uses only the command formats from decision/.
"""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import ANY_REVISION, Command
from swarm_consensus.core.log.raft.entry import Entry, EntryKind
from swarm_consensus.core.log.state.commands import COMMANDS, AnyCommand, KeyValueCommand
from swarm_consensus.core.log.state.sessions import parse_request_id
from swarm_consensus.simulation.checks.register import UNDECIDED, Register

# Prefix that distinguishes a key from a subject.
KEY = 'key '


@value
class Effect:
    """
    The effect of an applied request.

    :param index: index of the first entry that contained the request.
    :param done: whether the request changed its subject.
    :param register: state of the subject after the request.
    """

    index: int
    done: bool
    register: Register


def _question(command: AnyCommand) -> tuple[str, int, str] | None:
    """Return the subject, expected revision and choice of a command that has them."""
    if isinstance(command, Command):
        return command.subject, command.expected_revision, command.choice
    if isinstance(command, KeyValueCommand) and command.put is not None:
        put = command.put
        return KEY + put.key, put.expected.version, put.value.decode(errors='replace')
    return None


class Oracle:
    """The current and all earlier states produced by the committed entries."""

    def __init__(self) -> None:
        self.effects: dict[str, Effect] = {}
        # Per session, the sequence number below which new requests are ignored.
        self._floors: dict[str, int] = {}
        self._history: dict[str, list[tuple[int, Register]]] = {}

    def commit(self, entry: Entry) -> AnyCommand | None:
        """Apply the next entry; return its command if it is a new request, else None."""
        if entry.kind is not EntryKind.COMMAND:
            return None
        command = COMMANDS.decode(entry.data)
        question = _question(command)
        if question is None or not isinstance(command, Command | KeyValueCommand):
            return None
        if command.request_id in self.effects:
            return None
        subject, expected, choice = question
        session, sequence = parse_request_id(command.request_id)
        floor = self._floors.get(session, 0)
        self._floors[session] = max(floor, command.acked)
        if sequence < floor:
            # The proposer abandoned this request, as reported in a later command.
            return None
        states = self._history.setdefault(subject, [(0, UNDECIDED)])
        revision = states[-1][1][0]
        done = expected in (ANY_REVISION, revision)
        if done:
            states.append((entry.index, (revision + 1, choice)))
        self.effects[command.request_id] = Effect(entry.index, done, states[-1][1])
        return command

    def register(self, subject: str, index: int) -> Register:
        """Return the state of a subject after an entry."""
        for at, register in reversed(self._history.get(subject, [])):
            if at <= index:
                return register
        return UNDECIDED

    def decisions(self) -> list[tuple[int, str, Register]]:
        """Return all decisions, as (index, subject, register), in log order."""
        return sorted(
            (index, subject, register)
            for subject, states in self._history.items()
            for index, register in states
            if index and not subject.startswith(KEY)
        )
