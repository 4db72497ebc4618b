"""Tests that `positions` records only movement and its end, and `stops` only changes."""

from __future__ import annotations

import json

from swarm_consensus.features.event_log.node.robot_records import PositionRecords, stops_append

SECOND = 1_000_000_000
START = 1_000 * SECOND


def written(append) -> list[tuple[str, float, float]]:
    """Return the event, x and time of each record."""
    decoded = [(json.loads(each.data), each.published_ns) for each in append.records]
    return [(x['event'], x['position'][0], (at - START) / SECOND) for x, at in decoded]


def reported(records: PositionRecords, *reports: tuple[float, float | None]) -> list[tuple]:
    return [
        record
        for time_s, x in reports
        for record in written(
            records.report(None if x is None else (x, 0.0, 0.0), START + round(time_s * SECOND))
        )
    ]


def test_stationary_robot_records_one_position_despite_noise():
    reports = [(second, 0.1 * (second % 3)) for second in range(3600)]
    assert reported(PositionRecords(1), *reports) == [('appeared', 0.0, 0)]


def test_moving_robot_records_position_every_2_s_and_on_stopping():
    reports = [(tenth / 10, min(tenth, 45)) for tenth in range(100)]
    assert reported(PositionRecords(1), *reports) == [
        *(('appeared', 0, 0), ('moved', 20, 2), ('moved', 40, 4), ('moved', 45, 6))
    ]


def test_position_records_of_flapping_worker_are_rate_limited():
    reports = [(tenth / 10, None if tenth % 2 else 1.0) for tenth in range(100)]
    assert len(reported(PositionRecords(1), *reports)) == 10


def test_pause_or_timeout_records_lost_event_at_last_position():
    records = PositionRecords(1)
    assert reported(records, (0, 1.0), (1, 1.1), (2, None), (3, None), (4, 5.0), (5, 5.1)) == [
        *(('appeared', 1.0, 0), ('lost', 1.1, 2), ('appeared', 5.0, 4))
    ]
    assert written(records.check(START + 9 * SECOND)) == []
    assert written(records.check(START + 11 * SECOND)) == [('lost', 5.1, 5)]
    # A process that was suspended gets the next report before its next check.
    assert reported(records, (20, 6.0), (40, 7.0))[1:] == [('lost', 6.0, 20), ('appeared', 7.0, 40)]


def test_only_changed_stops_are_recorded():
    assert [json.loads(each.data) for each in stops_append('ab', 'bc', 1).records] == [
        {'event': 'stopped', 'stop': 'c'},
        {'event': 'released', 'stop': 'a'},
    ]
