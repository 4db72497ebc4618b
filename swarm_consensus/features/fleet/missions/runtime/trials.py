"""
Finds out whether this robot can replay a mission that has halted with the same code.

Equal fingerprints do not imply equal results: processors, libraries and imported modules differ
between robots. A trial replay writes nothing to the log. A robot whose replay has failed, in a
trial or as the worker, makes no further trial of that run until it restarts, so robots cannot pass
a mission back and forth.
"""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.features.fleet.missions.engine.interpreter import Interpreter
from swarm_consensus.features.fleet.missions.engine.registry import MissionCode
from swarm_consensus.features.fleet.missions.protocol.rows import MissionRow


class ReplayTrials:
    """
    The trial replays of one robot, at most one for each unfinished mission.

    :param advance: continues a replay, and returns whether it has finished.
    """

    def __init__(self, advance: Callable[[Interpreter, MissionRow], bool]) -> None:
        self._advance = advance
        self._trials: dict[str, tuple[tuple[int, int], Interpreter]] = {}
        self._failed_runs: dict[str, tuple[int, int]] = {}

    def passes(self, row: MissionRow, code: MissionCode) -> bool:
        """Start or continue a trial; return whether the code has replayed the whole history."""
        run = _run_of(row)
        if self._failed_runs.get(row.mission) == run:
            return False
        tried_run, interpreter = self._trials.get(row.mission, (None, None))
        if interpreter is None or tried_run != run:
            self.end(row.mission)
            interpreter = code.interpreter(row.mission)
            self._trials[row.mission] = (run, interpreter)
        is_finished = self._advance(interpreter, row)
        if interpreter.problem is not None:
            self.note_failure(row)
            return False
        return is_finished

    def note_failure(self, row: MissionRow) -> None:
        """Note that this robot cannot replay a mission's present run."""
        self.end(row.mission)
        self._failed_runs[row.mission] = _run_of(row)

    def end(self, mission: str) -> None:
        """Tear down a mission's trial, if it has one."""
        if mission in self._trials:
            _, interpreter = self._trials.pop(mission)
            interpreter.close()

    def forget(self, mission: str) -> None:
        """Drop all state of a finished mission."""
        self.end(mission)
        self._failed_runs.pop(mission, None)

    def missions(self) -> list[str]:
        """Return the missions that have state here."""
        return [*self._trials, *self._failed_runs]


def _run_of(row: MissionRow) -> tuple[int, int]:
    """Identify a run, even if a later mission reuses the name."""
    return row.begun, row.run
