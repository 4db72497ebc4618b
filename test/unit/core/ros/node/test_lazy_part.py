"""A part that is loaded late catches up with the lifecycle of its node."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import Mock, call

from swarm_consensus.core.ros.node.node_part import LazyPart
from swarm_consensus.features.fleet.tasks.messages import TaskChanged
from swarm_consensus.features.stop.messages import StopNotification

FOLDER = Path('data')


class Lazy(LazyPart):
    __module__ = 'swarm_consensus.features.fleet.tasks.node.interface'

    def __init__(self) -> None:
        super().__init__(Mock())
        self.creations = Mock()

    def create(self):
        return self.creations()


def test_lifecycle_without_requests_does_not_load_part():
    lazy = Lazy()
    lazy.begin(Mock())
    assert lazy.runtime_arguments(FOLDER, 1) == {}
    assert not lazy.handles(StopNotification)
    assert lazy.leave(callbacks_run=True)()
    lazy.end()
    lazy.destroy()
    assert not lazy.creations.called


def test_feature_output_loads_part_once_into_current_boot():
    lazy, driver = Lazy(), Mock()
    lazy.begin(driver)
    lazy.runtime_arguments(FOLDER, 7)
    assert lazy.handles(TaskChanged)
    lazy.deliver('output')
    lazy.end()
    lazy.destroy()
    assert lazy.creations.call_count == 1
    assert lazy.load().mock_calls == [
        call.begin(driver),
        call.runtime_arguments(FOLDER, 7),
        call.handles(TaskChanged),
        call.deliver('output'),
        call.end(),
        call.destroy(),
    ]


def test_a_part_that_is_loaded_while_inactive_starts_with_the_next_boot():
    lazy, driver = Lazy(), Mock()
    lazy.begin(Mock())
    lazy.runtime_arguments(FOLDER, 1)
    lazy.end()
    assert lazy.load().mock_calls == []
    lazy.begin(driver)
    lazy.runtime_arguments(FOLDER, 2)
    assert lazy.load().mock_calls == [call.begin(driver), call.runtime_arguments(FOLDER, 2)]
