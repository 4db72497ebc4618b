"""The timeline of a mission, from the texts that robots really report."""

from __future__ import annotations

from types import SimpleNamespace

from swarm_consensus.features.fleet.missions.engine.texts import describe
from swarm_consensus.features.fleet.missions.protocol import events as e
from swarm_consensus.features.fleet.missions.protocol.activity_policy import (
    ROBOT_ACTIVITY,
    Delivery,
    Retry,
)
from swarm_consensus.views.mission_timeline import timeline


def steps_of(*events):
    """Return the timeline of events that are one second apart."""
    return timeline(
        SimpleNamespace(time=100.0 + at, kind=type(event).__name__, text=describe(event))
        for at, event in enumerate(events)
    )


def scheduled(number, name, robot=''):
    return e.ActivityScheduled(number, name, b'7', robot, Delivery.IDEMPOTENT, 0, 0, 0, Retry())


def test_attempts_are_grouped_by_activity_despite_special_characters():
    drive, grip = steps_of(
        scheduled(1, "it's\nfar", '*'),
        scheduled(2, 'grip'),
        e.ActivityStarted(1, 1, 'r1', 5),
        e.ActivityFailed(1, 1, 'Jam', 'attempt 9 of activity 2\nfailed with', False),
        e.ActivityTimedOut(2, 1, e.Timeout.SCHEDULE_TO_START, True),
        e.ActivityStarted(1, 2, 'r2', 6),
        e.ActivityLost(1, 2, False),
        e.ActivityStarted(1, 3, 'r3', 7),
        e.ActivityCompleted(1, 3, b'true'),
        e.ActivityCancelRequested(3, 1),
    )
    assert (drive.name, drive.status, drive.start_s, drive.end_s) == (
        "it's\nfar",
        'completed',
        0,
        8,
    )
    assert [(a.robot, a.status, a.start_s, a.end_s) for a in drive.attempts] == [
        ('r1', 'failed', 2, 3),
        ('r2', 'lost', 5, 6),
        ('r3', 'completed', 7, 8),
    ]
    assert [(a.robot, a.status) for a in grip.attempts] == [('', 'timed out')]


def test_timers_children_reservations_and_single_events_are_steps():
    steps = steps_of(
        e.MissionStarted('code', b'null', 1),
        scheduled(1, ROBOT_ACTIVITY),
        e.ActivityStarted(1, 1, 'r1', 5),
        e.TimerStarted(2, 1500),
        e.TimerStarted(3, 2000),
        e.ChildStarted(4, 'fetch', b'null'),
        e.TimerFired(2),
        e.TimerCancelled(5, 3),
        e.ChildCancelRequested(6, 4),
        e.ChildEnded(4, e.MissionStatus.FAILED, b'', 'Jam', ''),
        e.SignalReceived('go', b'1'),
        e.ActivityCancelled(1),
        scheduled(7, 'drive'),
        e.TimerFired(99),
    )
    assert [(step.name, step.status, step.end_s) for step in steps] == [
        ('Started', '', 0),
        ('Reserve a robot', 'released', 11),
        ('Timer of 1.5 s', 'fired', 6),
        ('Timer of 2 s', 'cancelled', 7),
        ('fetch', 'failed', 9),
        ('Signal', '', 10),
        ('drive', 'waiting', None),
        ('TimerFired', '', 13),
    ]
