"""Tests that replaying any prefix of a history yields the same commands."""

from __future__ import annotations

from collections import Counter
from random import Random
from typing import Any

import pytest
from swarm_testing.mission_play import Play, replays
from swarm_testing.seeds import seeds

from swarm_consensus.features.fleet.missions.engine.errors import ActivityError
from swarm_consensus.features.fleet.missions.protocol.events import (
    COMMAND_TYPES,
    ActivityCompleted,
    ActivityScheduled,
    ActivityStarted,
    Event,
    MissionCompleted,
    MissionStarted,
    Recorded,
)
from swarm_consensus.missions import Interpreter, Mission, MissionError


async def wander(mission: Mission, seed: Any) -> object:
    """Run a mission that uses most features, chosen at random."""
    dice = mission.random
    heard: list[object] = []
    mission.on_signal('note', heard.append)

    async def errand(number: int) -> object:
        for _ in range(dice.randrange(3)):
            await mission.sleep(dice.randrange(1, 9))
        return await mission.activity('bad' if dice.random() < 0.2 else 'errand', number)

    found: list[object] = []
    for turn in range(6):
        mission.compensate('undo', turn)
        which = dice.randrange(7)
        try:
            if which == 0:
                found.append(await mission.gather(*[errand(n) for n in range(3)]))
            elif which == 1:
                timer = mission.sleep(3)
                place, _ = await mission.select(mission.activity('race'), timer, mission.child('c'))
                timer.cancel()
                found.append(place)
            elif which == 2:
                found.append(await mission.side_effect(lambda: 'seen'))
                found.append(mission.version(f'change {turn}', 0, 2))
            elif which == 3:
                found.append(await mission.within(4, mission.wait_signal('go')))
            elif which == 4:
                found.append(await mission.child('child', turn))
            elif which == 5:
                with mission.shield():
                    found.append(await errand(turn))
            else:
                found.append(await mission.within(2, errand(turn)))
        except ActivityError:
            found.append('failed')
        except MissionError as error:
            found.append(error.kind)
    if dice.random() < 0.2:
        raise MissionError('unlucky', 'Dice')
    return [found, heard, mission.now()]


def world(name: str, given: Any) -> object:
    if name.startswith('bad'):
        raise ValueError('broke')
    return given


def stir(play: Play, chance: Random) -> None:
    """Run a mission while injecting random events."""
    for _ in range(400):
        if play.closed or play.worker.problem is not None:
            return
        act = chance.random()
        if act < 0.5:
            play.append()
        elif act < 0.85:
            play.happen()
        elif act < 0.9:
            play.signal(chance.choice(['go', 'note']), chance.randrange(9))
        elif act < 0.91:
            play.cancel('chance')
    play.run()


@seeds(25)
def test_replay_of_every_history_prefix_yields_same_commands(seed: int) -> None:
    """Live execution, replay after each event and replay in chunks yield the same commands."""
    lived = Play(wander, seed, world)
    stir(lived, Random(f'{seed}'))
    assert lived.worker.problem is None, f'seed {seed}: {lived.worker.problem}'
    assert lived.closed
    history = lived.history
    asked: list[tuple[Event, ...]] = []
    live = Interpreter(wander, 'm')
    for length in range(1, len(history) + 1):
        live.advance(history[:length])
        asked.append(live.pending)
    for length, replayed in replays(wander, history):
        assert replayed.problem is None, f'seed {seed}, event {length}: {replayed.problem}'
        assert replayed.pending == asked[length - 1], f'seed {seed}, after event {length}'
    pieces = Interpreter(wander, 'm')
    while not pieces.advance(history, 3):
        pass
    assert pieces.closed and pieces.problem is None


@seeds(10)
def test_worker_crash_after_every_event_gives_same_result(seed: int) -> None:
    """A worker killed after every event runs each activity as often as a live worker."""
    ends = []
    for crash in (False, True):
        play = Play(wander, seed, world, crash=crash)
        stir(play, Random(f'{seed}'))
        ends.append((play.events[-1], Counter(map(repr, play.effects))))
        assert play.worker.problem is None, f'seed {seed}: {play.worker.problem}'
    assert ends[0] == ends[1], f'seed {seed}'


@seeds(10)
def test_reordering_fact_before_unrelated_command_keeps_commands(seed: int) -> None:
    """Moving a fact before an unrelated command does not change the commands."""
    play = Play(wander, seed, world)
    stir(play, Random(f'{seed}'))
    commands = [each.event for each in play.history if type(each.event) in COMMAND_TYPES]
    chance = Random(seed)
    history = list(play.history)
    for _ in range(30):
        place = chance.randrange(1, len(history) - 1)
        first, second = history[place], history[place + 1]
        if type(first.event) in COMMAND_TYPES and isinstance(second.event, ActivityStarted):
            # The start of another activity does not affect the mission code.
            if getattr(first.event, 'number', 0) != second.event.activity:
                history[place : place + 2] = [second, first]
    worker = Interpreter(wander, 'm')
    worker.advance(history)
    assert worker.problem is None
    assert [each.event for each in history if type(each.event) in COMMAND_TYPES] == commands


def long_history(steps: int) -> list[Recorded]:
    """Return a history of `3 * steps + 2` events."""
    history = [Recorded(0, MissionStarted('patrol', b'%d' % steps, 1))]
    worker = Interpreter(patrol, 'm')
    worker.advance(history)
    while worker.pending:
        for command in worker.pending:
            history.append(Recorded(len(history), command))
            if isinstance(command, ActivityScheduled):
                number = command.number
                history.append(Recorded(len(history), ActivityStarted(number, 1, 'r1', 1)))
                history.append(
                    Recorded(len(history), ActivityCompleted(number, 1, b'{"x":1.5,"y":2}'))
                )
        worker.advance(history)
    return history


async def patrol(mission: Mission, steps: Any) -> object:
    seen: list[object] = []
    for number in range(steps):
        place: Any = await mission.activity('drive', {'number': number, 'speed': 0.5})
        seen.append(place['x'])
    return len(seen)


@pytest.mark.slow
def test_ten_thousand_events_are_replayed() -> None:
    history = long_history(3_333)
    assert len(history) >= 10_000 and isinstance(history[-1].event, MissionCompleted)
    worker = Interpreter(patrol, 'm')
    worker.advance(history)
    assert worker.closed
