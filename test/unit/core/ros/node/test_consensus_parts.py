"""Each runtime output has one destination in consensus_node: a part, the requester or the node."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import fields
import importlib
import subprocess
import sys
from typing import get_args

from msgspec import Struct
import pytest

from swarm_consensus.core.loop.values.events import (
    NameTaken,
    Notice,
    Outdated,
    Output,
    RestartRequired,
)
from swarm_consensus.core.loop.values.feature_values import FeatureOutput
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.ros.node.consensus_node import CORE_PARTS
from swarm_consensus.core.ros.node.node_part import NodePart
from swarm_consensus.features.admin.access.messages import KeyChangeAnnounced
from swarm_consensus.features.admin.stations.messages import (
    CallEnded,
    ItemArrived,
    RobotHeard,
    RobotLost,
)

OF_THE_NODE = {RestartRequired, NameTaken, Notice, Outdated}


def parts(kind: type[NodePart] = NodePart) -> Iterator[type[NodePart]]:
    for below in kind.__subclasses__():
        yield below
        yield from parts(below)


def test_every_runtime_output_has_one_handler():
    assert CORE_PARTS
    for manifest in manifests():
        if manifest.part is not None:
            assert manifest.load(manifest.part.factory)
            # These features have no lazily loaded part.
            eager = 'objects', 'stations', 'access', 'metrics', 'findings', 'site', 'routes'
            eager += 'schedules', 'controls', 'dispatch', 'tuning', 'work_record', 'thumbnails'
            if manifest.name not in eager:
                assert manifest.load('node.services')
    # This part is imported only on robots with the object map.
    importlib.import_module('swarm_consensus.features.mapping.objects.node.part')
    taken = Counter(output for part in parts() for output in vars(part).get('outputs', ()))
    assert [output for output, count in taken.items() if count > 1] == []
    assert not OF_THE_NODE & set(taken)
    features = {kind for kind in FeatureOutput.__subclasses__() if issubclass(kind, Struct)}
    of_runtime = {*get_args(Output)} - {FeatureOutput}
    assert len(features) > 20
    of_a_station = {CallEnded, ItemArrived, KeyChangeAnnounced, RobotHeard, RobotLost}
    for output in (features | of_runtime) - set(taken) - OF_THE_NODE - of_a_station:
        names = [field.name for field in fields(output)]
        assert 'key' in names, f'no part publishes {output.__name__}, and nobody asked for it'


@pytest.mark.slow
def test_tracking_is_not_imported_unless_configured():
    program = (
        'import sys, swarm_consensus.core.ros.node.consensus_node; '
        "print([x for x in sys.modules if 'perception' in x or 'vision_msgs.msg.' in x])"
    )
    result = subprocess.run(
        [sys.executable, '-c', program], capture_output=True, text=True, check=True
    )
    assert result.stdout.strip() == '[]'
