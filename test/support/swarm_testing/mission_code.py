"""Missions and activities for tests with real robots; they record their effects in a directory."""

from __future__ import annotations

import os
from pathlib import Path
import time
from typing import Any

from swarm_consensus.features.fleet.missions.node.activities import ActivityContext
from swarm_consensus.missions import Delivery, Mission, Retry

STEPS = 10
# The default retry delays, 15 s in total, would only slow the tests down.
SOON = Retry(first_ms=100)


async def ten_steps(mission: Mission, goal: Any) -> object:
    """Run ten sequential steps, each made idempotent by its token."""
    done: list[object] = []
    mission.on_query('done', lambda _: done)
    for number in range(STEPS):
        step = {**goal, 'number': number}
        done.append(await mission.activity('step', step, delivery=Delivery.IDEMPOTENT, retry=SOON))
    return done


async def until_told(mission: Mission, goal: Any) -> object:
    """Run a step, and undo it unless the `go` signal arrives."""
    await mission.activity('step', {**goal, 'number': 0})
    mission.compensate('step', {**goal, 'number': 'undone', 'paced': False})
    return await mission.wait_signal('go')


async def decide(mission: Mission, goal: Any) -> object:
    """Run a ROS action as an activity."""
    return await mission.activity('ask', goal, retry=SOON)


async def decide_each(mission: Mission, subjects: Any) -> object:
    """Request one decision per run, then finish on the `go` signal."""
    if subjects:
        await mission.activity('ask', {'subject': subjects[0], 'timeout': 60.0}, retry=SOON)
        mission.continue_as_new(subjects[1:])
    return await mission.wait_signal('go')


async def work(mission: Mission, given: Any) -> object:
    """Run the ROS action `work` with the test's options; undo a step if it fails."""
    mission.compensate('step', {**given['undo'], 'number': 'undone'})
    retry = Retry(first_ms=100, **given.get('retry', {}))
    options = {**given.get('options', {}), 'retry': retry}
    if 'delivery' in options:
        options['delivery'] = Delivery[options['delivery']]
    return await mission.activity(given.get('activity', 'work'), given['goal'], **options)


async def retry_then_wait(mission: Mission, given: Any) -> object:
    """Run a step that needs a retry, then return the payload of the `go` signal."""
    await mission.activity('fail_once', given, retry=SOON)
    return await mission.wait_signal('go')


def fail_once(context: ActivityContext, given: Any) -> object:
    """Fail in the first attempt, with the input as the message."""
    if context.attempt == 1:
        raise RuntimeError(given)
    return given


def mark_seen(folder: Path, state: Any) -> None:
    """Let one more step of a `paced` mission end, so that it cannot outrun its feedback."""
    (folder / f'seen {state.history_length}').touch()


def step(context: ActivityContext, given: Any) -> object:
    """Log the attempt, wait, and record the effect in one file per token."""
    folder = Path(given['folder'])
    token = context.token.replace('/', '_')
    with (folder / 'runs').open('a') as file:
        file.write(f'{os.environ.get("ROBOT", "")} {token} {context.attempt}\n')
    while given.get('paced') and len(list(folder.glob('seen *'))) <= given['number']:
        time.sleep(0.02)
    context.wait(given.get('takes', 0.2))
    with (folder / f'effect {token}').open('a') as file:
        file.write(f'{context.attempt}\n')
    return given['number']


async def locate(mission: Mission, name: str) -> object:
    """Return the coordinates of a location."""
    return list((await mission.location(name)).point)


async def crane_task(mission: Mission, _goal: Any) -> None:
    """Wait for one task, which needs a capability that no worker has."""
    await mission.task((1.0, 2.0), capabilities=['crane'])
