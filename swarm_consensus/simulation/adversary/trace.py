"""
Trace of a run: a hash of all events and, on request, human-readable lines.

The hash covers every message, its route and every reboot, so runs with equal hashes are identical
byte for byte.
"""

from __future__ import annotations

from swarm_consensus.features.agreed.protocol.messages import InstanceMessage
from swarm_consensus.simulation.adversary.styles import Flight
from swarm_consensus.simulation.trace_lines import TraceLines


class AgreementTrace(TraceLines):
    """The trace of one run of the agreement."""

    def sent(self, robot: int, receivers: tuple[int, ...], message: InstanceMessage) -> None:
        """Record a sent message."""
        self._hash.update(f'{robot}>{receivers}{message!r}'.encode())

    def delivered(self, step: int, flight: Flight) -> None:
        """Record a delivered message."""
        self._hash.update(b'%d %d\n' % (flight.number, flight.receiver))
        if flight.number < 0:
            # Forged by the scheduler, so it was never recorded as sent.
            self._hash.update(repr(flight.message).encode())
        if self._verbose:
            self._line(step, f'{flight.sender} -> {flight.receiver}: {flight.message!r}')

    def noted(self, step: int, text: str) -> None:
        """Record any other event."""
        self._hash.update(text.encode())
        if self._verbose:
            self._line(step, text)

    def _line(self, step: int, text: str) -> None:
        self._keep(f'step {step:6}', text)
