"""A read of the event log is queued behind the records of everything that the robot has sent."""

from __future__ import annotations

from threading import Thread
from unittest.mock import MagicMock

import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.ros.node.runtime_requests import RuntimeRequests
from swarm_consensus.core.ros.node.topic_taps import TopicTaps
from swarm_consensus.features.event_log.channel import ReadRecordsRequest
from swarm_consensus.features.event_log.node import services, streams
from swarm_consensus.features.fleet.missions.runtime.steps import StepsNotification


class Part:
    """The node part, with a store that only lists the calls of its methods."""

    def __init__(self, folder, monkeypatch):
        self.store = MagicMock()
        self.store.keep = self._keep
        monkeypatch.setattr(streams, 'StreamStore', lambda *_, **__: self.store)
        monkeypatch.setattr(services, 'stream_settings', lambda _: {})
        self.context = MagicMock(requests=RuntimeRequests(MagicMock()), map_observers=[])
        self.context.taps = TopicTaps()
        self.context.config.of().copies = False
        monkeypatch.setattr(services, 'Capture', MagicMock())
        self.services = services.StreamServices(self.context)
        self.services.runtime_arguments(folder, 1)
        self.services.begin(MagicMock())

    def _keep(self, jobs):
        while jobs:
            jobs.popleft()(self.store)

    def read(self, stream):
        self.services.read(ReadRecordsRequest(stream), print)

    def calls(self):
        return [name for name, _, _ in self.store.method_calls if name != 'hear']


@pytest.fixture
def part(tmp_path, monkeypatch):
    it = Part(tmp_path, monkeypatch)
    it.read('decisions')
    it.store.reset_mock()
    return it


@pytest.mark.parametrize('stream', ['objects', ''])
def test_read_includes_the_newest_map(part, stream):
    part.context.map_observers[0](b'map', dict)
    part.read(stream)
    assert part.calls() == ['keep_map', 'read']


def test_read_waits_for_the_other_outputs_of_a_step(part):
    reader = Thread(target=part.read, args=('mission_steps',))
    with part.context.requests.delivering:
        reader.start()
        reader.join(0.2)
        part.services.deliver(StepsNotification('m', 1, 0, 1, ()))
    reader.join(WAIT_S)
    assert part.calls() == ['keep_trail', 'read']


def test_message_is_recorded_before_it_is_published():
    order, taps = [], TopicTaps()
    taps.add('/decision', lambda *_: order.append('tap'))
    publisher = MagicMock(publish=lambda _: order.append('publish'))
    taps.attach(str, '/decision', publisher).publish('message')
    assert order == ['tap', 'publish']
