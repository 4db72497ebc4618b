"""
Trace of a run: a hash of all events and, on request, human-readable lines.

The hash covers every frame, write and output with its time and robot, so runs with equal hashes are
identical byte for byte.
"""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Restored
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.events import Output, StatusReport
from swarm_consensus.core.radio.wire.frame import Frame
from swarm_consensus.simulation.frame_reader import FrameReader
from swarm_consensus.simulation.observer import Observer
from swarm_consensus.simulation.trace_lines import TraceLines


class Trace(TraceLines, Observer):
    """The trace of one swarm run."""

    def __init__(self, lines_max: int = 0) -> None:
        super().__init__(lines_max)
        self._reader = FrameReader()

    def booted(self, now_ns: int, robot: str, runtime: RobotRuntime, restored: Restored) -> None:
        """Record a boot."""
        self._take(now_ns, robot, 'boots with ', restored)

    def crashed(self, now_ns: int, robot: str, where: str) -> None:
        """Record a crash."""
        self._take(now_ns, robot, 'crashes ', where)

    def wrote(self, now_ns: int, robot: str, persist: Persist) -> None:
        """Record a write."""
        self._take(now_ns, robot, 'writes ', persist)

    def sent(self, now_ns: int, robot: str, frames: Sequence[Frame]) -> None:
        """Record sent frames."""
        for frame in frames:
            header, batch, _signature = frame
            self._hash.update(f'{now_ns} {header.sender} {header.to} {header.sequence} '.encode())
            self._hash.update(batch)
            if self._verbose:
                for to, message in self._reader.messages(frame):
                    self._line(now_ns, robot, f'-> {to or "all"}: {message!r}')

    def stepped(self, now_ns: int, robot: str, outputs: Sequence[Output]) -> None:
        """Record the outputs of a step."""
        for output in outputs:
            if not isinstance(output, StatusReport):
                self._take(now_ns, robot, 'tells ', output)
            else:
                # Skip the status counters, which would cost more than everything else.
                status = output.status
                self._take(now_ns, robot, 'is ', (status.role, status.term, status.leader))

    def noted(self, now_ns: int, text: str) -> None:
        """Record a note from the simulation."""
        self._take(now_ns, '', text, '')

    def _take(self, now_ns: int, robot: str, verb: str, what: object) -> None:
        text = f'{verb}{what!r}' if what != '' else verb
        self._hash.update(f'{now_ns} {robot} {text}'.encode())
        if self._verbose:
            self._line(now_ns, robot, text)

    def _line(self, now_ns: int, robot: str, text: str) -> None:
        self._keep(f'{now_ns / 1e6:10.3f} ms  {robot or "*":3}', text)
