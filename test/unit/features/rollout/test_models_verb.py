"""What `swarm models` prints and asks."""

import asyncio
import os
from pathlib import Path
import sys

import pytest

from swarm_consensus.core.base.blobs import cut
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.rollout import cli, client
from swarm_consensus.features.rollout.messages import ModelChoice, ModelListing
from swarm_consensus.features.rollout.protocol.values import ModelRunner, PushedFile
from swarm_consensus.inference.pushed.offers import BUILDING_ENGINE


@pytest.mark.parametrize(
    ('verdict', 'state'),
    [(BUILDING_ENGINE, BUILDING_ENGINE), ('', 'trying the file'), ('too slow', 'trying the file')],
)
def test_engine_build_is_shown_but_no_verdict_of_an_earlier_trial(verdict, state):
    found = ModelListing(Status.DECIDED, '', (ModelChoice('m', candidate=9, on_trial=True),))
    runner = ModelRunner('r', 'node', 'm', sha256='ab', tried=5, verdict=verdict)
    assert cli._state(runner, found) == state


@pytest.mark.parametrize(
    ('typed', 'is_confirmed'), [(b'y\n', True), (b'\n', False), (b'\4', False)]
)
def test_only_a_yes_after_the_question_confirms(typed, is_confirmed, monkeypatch):
    keyboard, terminal = os.openpty()

    async def answer():
        os.write(keyboard, b'n\n' if is_confirmed else b'y\n')
        # The echo shows that the terminal has the early line.
        os.read(keyboard, 1)
        asyncio.get_running_loop().call_soon(os.write, keyboard, typed)
        return await cli._confirm('it disagrees')

    with open(terminal) as stdin, open(keyboard):
        monkeypatch.setattr(sys, 'stdin', stdin)
        assert asyncio.run(answer()) == is_confirmed


def test_push_ends_when_its_robot_stops_answering(monkeypatch):
    monkeypatch.setattr(client, 'SILENT_S', 0.0)

    class DeadRobot:
        async def _list(self, timeout):
            return ModelListing(Status.UNKNOWN, 'no answer')

    push = client._Push(
        model='m', path=Path(), labels=(), settings={}, time_max_s=0.0, deadline_s=1.0,
        timeout_s=0.0, on_progress=print, holds=False, confirm=None,
    )  # fmt: skip
    file = PushedFile('a.onnx', cut(b'model')[0])
    outcome = asyncio.run(push._decision(DeadRobot(), asyncio, file, 9, holds=False))
    assert outcome.status is Status.UNKNOWN and 'robot of the push is lost' in outcome.reason
