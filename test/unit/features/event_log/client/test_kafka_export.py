"""Tests of exporting a stream whose robot gets a new disk between any two reads."""

from __future__ import annotations

import asyncio

import pytest

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import SwarmClientError
from swarm_consensus.features.event_log.client.kafka_export import KafkaExport
from swarm_consensus.features.event_log.client.kafka_topic import Exported
from swarm_consensus.features.event_log.client.values import LogPage, LogRecord

SECOND_NS = 10**9


def stream(first_s, count):
    return [
        LogRecord(offset, (first_s + offset) * SECOND_NS, 0, b'', '', '', '', '')
        for offset in range(count)
    ]


OLD, NEW = stream(100, 4), stream(200, 12)


class FinishedError(Exception):
    pass


class Log:
    """A fake log that answers each read from the next of the given stream states."""

    def __init__(self, states, damaged=-1):
        self._states = iter(states)
        self._damaged = damaged

    async def read(self, _, *, offset, since, count_max, wait, timeout):
        records = next(self._states, None)
        if records is None:
            raise FinishedError
        if offset is None:
            offset = sum(each.time_ns < (since or 0) * SECOND_NS for each in records)
        if offset == self._damaged:
            return LogPage(Status.REFUSED, 'damaged')
        if offset > len(records):
            return LogPage(Status.REFUSED, f'offset {offset} is out of range')
        page = tuple(records[offset : offset + count_max])
        return LogPage(Status.DECIDED, '', page, offset + len(page), len(records))


class Topic:
    expired = False

    def __init__(self):
        self.records = []
        self.write(OLD, None)

    def write(self, records, _):
        self.records += records
        self.last = Exported(records[-1].offset, records[-1].time_ns)


def follow(log, topic, warnings):
    export = KafkaExport(log, 'orders', topic, follow=True, timeout_s=1.0, warn=warnings.append)
    asyncio.run(export.run(None, None, None))


@pytest.mark.parametrize('old_answers', [0, 1])
@pytest.mark.parametrize('at_first', [0, 2, 3, 4, 5])
@pytest.mark.parametrize('growth', [0, 1, 4])
def test_export_continues_after_disk_replacement(old_answers, at_first, growth):
    growing = [NEW[: at_first + growth * number] for number in range(6)]
    topic, warnings = Topic(), []
    with pytest.raises(FinishedError):
        follow(Log([*[OLD] * old_answers, *growing, *[NEW] * 4]), topic, warnings)
    assert topic.records == OLD + NEW
    assert ['as after a new disk' in each for each in warnings] == [True]


@pytest.mark.parametrize('damaged', [3, 4])
def test_other_read_errors_are_not_treated_as_disk_replacement(damaged):
    topic, warnings = Topic(), []
    with pytest.raises(SwarmClientError, match='damaged'):
        follow(Log([OLD] * 9, damaged), topic, warnings)
    assert (topic.records, warnings) == (OLD, [])
