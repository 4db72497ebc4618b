"""
What happened in a run: a hash over all of it, and on demand the lines for people.

The hash covers every message with its way and every reboot, so two runs with equal hashes were the
same to the last byte.
"""

from __future__ import annotations

from swarm_consensus.protocols.agreement.messages import InstanceMessage
from swarm_consensus.simulation.adversary.styles import Flight
from swarm_consensus.simulation.trace_lines import TraceLines


class Trace(TraceLines):
    """The trace of one run of the agreement."""

    def sent(self, robot: int, receivers: tuple[int, ...], message: InstanceMessage) -> None:
        """Take in what leaves a robot."""
        self._hash.update(f'{robot}>{receivers}{message!r}'.encode())

    def delivered(self, step: int, flight: Flight) -> None:
        """Take in what arrives."""
        self._hash.update(b'%d %d\n' % (flight.number, flight.receiver))
        if flight.number < 0:
            # Forged by the scheduler, so that it was never sent.
            self._hash.update(repr(flight.message).encode())
        if self._verbose:
            self._line(step, f'{flight.sender} -> {flight.receiver}: {flight.message!r}')

    def noted(self, step: int, text: str) -> None:
        """Take in what else happens."""
        self._hash.update(text.encode())
        if self._verbose:
            self._line(step, text)

    def _line(self, step: int, text: str) -> None:
        self._keep(f'step {step:6}', text)
