"""
How often DECIDED is right when all robots run the same network.

    make bench ONLY=shared_mistakes DATA=logits.npz

DATA is a file, or a directory of such files, with these arrays:

    logits       [things, views, labels]
    truth        the label's index; -1 for a class that the model does not know
    calibration  true for the things that are reserved for fitting; the known ones are left out
    labels       the names

Each robot gets one view of a thing. The robots' own table fuses all their beliefs, under the
default policy. The peer is the same policy with `correlation: 0`. Nothing is fitted.
"""

from __future__ import annotations

from collections.abc import Iterator
import math
import os
from pathlib import Path
import sys
from typing import Any

import numpy as np
from numpy.typing import NDArray

from bench.rows import row
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.core.decide.fusion.table import BeliefTable, Fused, HeldBelief
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import RobotEvidence
from swarm_consensus.core.ros.node.consensus_settings import robot_from
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.inference.likelihood import log_softmax
from swarm_consensus.operations.setup.new_swarm import NewSwarm, swarm_yaml

ROBOTS = (1, 3, 5)
# The default of inference_node.
LOG_LIKELIHOOD_MIN = -30.0

GAP = 'stated and true confidence differ by'
KNOWN = 'known things decided'
UNKNOWN = 'unknown things decided'
GOALS = {GAP: 4.0, KNOWN: 60.0, UNKNOWN: 15.0}


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows; there are none without data."""
    data = Path(os.environ.get('DATA', ''))
    files = sorted(data.glob('*.npz')) if data.is_dir() else [data]
    if not files or files[0].suffix != '.npz':
        print('shared_mistakes is skipped: DATA names no .npz file', file=sys.stderr)
        return []
    return [figure for file in files for figure in _file_rows(file)]


def recorded_beliefs(file: Path) -> tuple[Floats, NDArray[np.int64], tuple[str, ...]]:
    """Return the beliefs and the truth of the things that are to be measured, and the labels."""
    with np.load(file) as data:
        measured = ~data['calibration'] | (data['truth'] < 0)
        logits = data['logits'][measured].astype(np.float64)
        truth = data['truth'][measured]
        labels = tuple(map(str, data['labels']))
    print(f'{file.name}: {len(truth)} things, {(truth < 0).sum()} unknown', file=sys.stderr)
    return np.maximum(log_softmax(logits), LOG_LIKELIHOOD_MIN), truth, labels


def _file_rows(file: Path) -> Iterator[dict[str, Any]]:
    beliefs, truth, labels = recorded_beliefs(file)
    for robots in (count for count in ROBOTS if count <= beliefs.shape[1]):
        policy = _initial_policy(labels, robots)
        independent = _figures(replace(policy, correlation=0.0), beliefs[:, :robots], truth)
        for name, percent in _figures(policy, beliefs[:, :robots], truth).items():
            yield row(
                f'{file.stem}, swarm of {robots}: {name}',
                percent,
                unit='points' if name == GAP else '%',
                better='lower' if name in (GAP, UNKNOWN) else 'higher',
                goal=GOALS.get(name) if robots > 1 else None,
                peer='without correlation',
                peer_value=independent[name],
            )


def _initial_policy(labels: tuple[str, ...], robots: int) -> Policy:
    """Return the policy that a robot reads from the file of `swarm init`."""
    text = swarm_yaml(NewSwarm('bench', robots, model='model.onnx', labels=labels))
    # No robot is selected, so the model file need not exist.
    swarm = parse_swarm(text, 'swarm.yaml', robots=())
    config, _ = robot_from(with_defaults(dict(compose(swarm)[0].parameters)))
    return config.policies[0]


def _figures(policy: Policy, beliefs: Floats, truth: NDArray[np.int64]) -> dict[str, float]:
    """Return percentages by name; `beliefs` has the shape [things, robots, labels]."""
    results = [_fused(policy, views) for views in beliefs]
    confidence = np.array([result.confidence for result in results])
    is_right = np.array([result.best for result in results]) == truth
    is_decided = np.array([result.is_sure(policy) for result in results])
    is_known = truth >= 0
    stated = _mean_percent(confidence[is_decided & is_known])
    right = _mean_percent(is_right[is_decided & is_known])
    return {
        'best label is right': _mean_percent(is_right[is_known]),
        'stated confidence of DECIDED': stated,
        'DECIDED is right': right,
        GAP: abs(stated - right),
        KNOWN: _mean_percent(is_decided[is_known]),
        UNKNOWN: _mean_percent(is_decided[~is_known]),
    }


def _fused(policy: Policy, views: Floats) -> Fused:
    table = BeliefTable()
    for number, view in enumerate(views):
        evidence = RobotEvidence(
            robot=f'robot_{number}',
            incarnation=1,
            sequence=1,
            subject=policy.name,
            labels_hash=policy.labels_hash,
            log_likelihood=tuple(view.tolist()),
            weight=1.0,
            age_us=0,
        )
        table.put(HeldBelief(evidence, born_ns=0))
    fused = table.fused(policy, now_ns=0)
    assert fused is not None
    return fused


def _mean_percent(values: NDArray[Any]) -> float:
    return 100.0 * float(values.mean()) if len(values) else math.nan
