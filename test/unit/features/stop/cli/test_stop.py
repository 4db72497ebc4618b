"""Tests of `swarm stop` with several robots, on a fake swarm."""

from __future__ import annotations

import argparse
from types import SimpleNamespace
from typing import Any

import pytest

from swarm_consensus.client import FleetMotion, Motion, ReleasedStops, RobotMotion, Status
from swarm_consensus.core.client.api import asyncio_base_client
from swarm_consensus.features.stop.cli import all_robots, stop


class MadeUp:
    """Fake swarm with shared stops; a button is pressed during the first release."""

    def __init__(self, late: int) -> None:
        self.stops = {'r1:5#1'}
        self.pressed = False
        # Number of requests that time out.
        self.late = late

    def motion(self, *, timeout: float) -> FleetMotion:
        if self.late:
            self.late -= 1
            return FleetMotion(False, f'no answer within {timeout:g} s')
        return FleetMotion(False, stops=tuple(self.stops))

    async def release(
        self, stops: Any = (), *, all: bool, alone: bool, timeout: float
    ) -> ReleasedStops:
        assert all
        released = set(stops) or set(self.stops)
        self.stops -= released
        if not self.pressed:
            self.pressed = True
            self.stops.add('r2:5#1')
        return ReleasedStops(Status.DECIDED, '', tuple(released))

    async def __aenter__(self) -> Any:
        return SimpleNamespace(fleet=self)

    async def __aexit__(self, *error: object) -> None:
        pass


@pytest.mark.parametrize('late', [0, 3])
def test_release_does_not_clear_concurrently_raised_stop(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], late: int
) -> None:
    """A stop raised during a release stays active, even if the first status queries time out."""
    made_up = MadeUp(late)
    monkeypatch.setattr(asyncio_base_client, 'AsyncioBaseClient', lambda robot, **_: made_up)
    monkeypatch.setattr(
        all_robots,
        'ask_all_robots',
        lambda question, _, named, **more: (None, {each: question(made_up) for each in named}),
    )
    parser = argparse.ArgumentParser()
    stop.add_arguments(parser)
    assert stop.run(parser.parse_args(['--release', '--robot', 'r1', 'r2', 'r3'])) == 0
    assert capsys.readouterr().out == 'released: r1:5#1\n'
    assert made_up.stops == {'r2:5#1'}


def test_report_shows_hold_known_only_to_held_robot() -> None:
    answers = [
        FleetMotion(False, robots=(RobotMotion('r2', Motion.RELEASED, reason),))
        for reason in ('no stop holds', 'held by velocity_gate: bypass', 'no stop holds')
    ]
    assert stop.report(answers)[0][0].endswith('held by velocity_gate: bypass')
