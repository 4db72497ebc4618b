"""
Computes the results that must not depend on the processor.

`write_inputs` runs on one processor. As a program, this module takes the directory of those
inputs, and prints its `results` as JSON.
"""

from __future__ import annotations

import hashlib
import json
from pathlib import Path
import pickle
import platform
from random import Random
import sys
from typing import Any

import numpy as np

from swarm_consensus.cli.replay import describe
from swarm_consensus.core.decide.fusion.pooling import POOLING, Rows, Weights, bounded, pool
from swarm_consensus.core.decide.policy.settings import SubjectSettings
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Entry, EntryKind
from swarm_consensus.core.log.state.commands import COMMANDS
from swarm_consensus.core.log.state.snapshots import encode_state
from swarm_consensus.core.loop.recording.replay import replay
from swarm_consensus.core.loop.recording.rounded import RoundingFilter
from swarm_consensus.core.ros.node.consensus_settings import policy_from
from swarm_consensus.core.ros.node.recording import runtime_factory
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.agreed.protocol.ballots import Ballot, EpochOutcome
from swarm_consensus.features.agreed.protocol.rules import judge
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.missions import Interpreter
from swarm_consensus.simulation.observer import Observer
from swarm_consensus.simulation.robot_settings import resized
from swarm_consensus.simulation.storm import Storm
from swarm_consensus.simulation.trace import Trace
from swarm_testing.float_recordings import inspect_shelf, record
from swarm_testing.mission_play import Play

SWARM_FILE = Path(__file__).parents[3] / 'worlds/two_rooms/swarm.yaml'
SNAPSHOT_PERIOD_ENTRIES = 20
POOLINGS_PER_RULE = 300
STORM_SEEDS = (1, 2)


class _LogCopy(Observer):
    def __init__(self) -> None:
        self.entries: list[Entry] = []

    def wrote(self, now_ns: int, robot: str, persist: Persist) -> None:
        if robot == 'robot_1' and persist.entries:
            self.entries[persist.entries[0].index - 1 :] = persist.entries


def write_inputs(directory: Path) -> None:
    """Write the log of a fleet with right of way, the history of a mission, and recordings."""
    # The emulated side does not need the simulator of fleets.
    from swarm_consensus.simulation.fleet.shift import TransportShift

    file = resized(load_swarm(SWARM_FILE), 4)
    shift = TransportShift(file, site_settings(file).load(), 0.0)
    log = _LogCopy()
    shift.swarm.world.observer = log
    shift.swarm.run(60.0)
    assert log.entries[0].index == 1
    (directory / 'inputs.pickle').write_bytes(pickle.dumps((log.entries, _mission_history())))
    record(directory, seed=1)


def _snapshots(entries: list[Entry]) -> list[str]:
    state = FleetState()
    digests = []
    for entry in entries:
        command = COMMANDS.decode(entry.data) if entry.kind is EntryKind.COMMAND else None
        state.apply(entry.index, entry.term, entry.data, command)
        if entry.index % SNAPSHOT_PERIOD_ENTRIES == 0:
            digests.append(hashlib.sha256(encode_state(state)).hexdigest())
    return digests


def _poolings(rule: str) -> str:
    random = Random(1)
    digest = hashlib.sha256()
    for _ in range(POOLINGS_PER_RULE):
        labels = range(2 if rule == ANY else random.randint(2, 8))
        weights = [random.uniform(0.1, 2.0) for _ in range(random.randint(3, 7))]
        rows = [bounded([random.uniform(-9.0, 0.0) for _ in labels]) for _ in weights]
        digest.update(repr(pool(rule, rows, weights, trim=1)).encode())
        digest.update(repr(_outcome(rule, rows, weights, random.uniform(0.1, 1.0))).encode())
    return digest.hexdigest()


def _outcome(rule: str, rows: Rows, weights: Weights, correlation: float) -> EpochOutcome:
    """Return the outcome of correlated ballots; random ones often contradict each other."""
    labels = tuple(map(str, range(len(rows[0]))))
    settings = SubjectSettings(labels=labels, level='agreed', fusion=rule, correlation=correlation)
    policy = policy_from('sign', settings, len(rows))
    ballots = {
        f'r{number}': Ballot(policy.labels_hash, row, late=True).with_current_rules()
        for number, row in enumerate(rows)
    }
    return judge(
        policy, list(ballots), weights, faults=1, lies=False, ballots=ballots, before=None, epoch=1
    )


def _storm(seed: int) -> str:
    trace = Trace()
    Storm(seed, trace).run()
    return trace.digest


def _mission_history() -> list[Any]:
    play = Play(inspect_shelf, 0.6)
    play.run()
    return play.history


def _mission_completes(history: list[Any]) -> bool:
    interpreter = Interpreter(inspect_shelf, 'm')
    interpreter.advance(history)
    return interpreter.problem is None and interpreter.closed


def results(directory: Path) -> dict[str, Any]:
    """Return what this processor computes from the inputs."""
    inputs = (directory / 'inputs.pickle').read_bytes()
    entries, history = pickle.loads(inputs)  # noqa: S301 - written by `write_inputs`
    site = site_settings(load_swarm(SWARM_FILE)).load()
    return {
        'platform': [platform.machine(), np.__version__],
        'snapshots': _snapshots(entries),
        'poolings': {rule: _poolings(rule) for rule in POOLING},
        'storms': [_storm(seed) for seed in STORM_SEEDS],
        'site': {name: repr(part) for name, part in site.parts().items()},
        'mission_completes': _mission_completes(history),
        'mission_is_exact': _mission_history() == history,
        'replays': [
            describe(replay(path, runtime_factory, rounding=RoundingFilter()), quiet=True)
            for path in sorted(directory.glob('*.mcap'))
        ],
    }


if __name__ == '__main__':
    print(json.dumps(results(Path(sys.argv[1]))))
