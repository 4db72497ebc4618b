"""An assistant that asks a person to approve its changes, as `swarm mcp` does."""

from __future__ import annotations

import asyncio

from swarm_consensus.features.agents.assistant.approvals import Approvals, answer, questions_now
from swarm_testing.simulations.months.programs import RobotKeys
from swarm_testing.simulations.months.swarm import STEP_S, NightlySwarm

WAIT_S = 8.0


async def ask_for_approval(swarm: NightlySwarm, robot: str, day: int) -> None:
    """Ask one question. On every other day, the assistant dies and leaves it in the store."""
    keys = RobotKeys(swarm, robot)
    asking = asyncio.create_task(Approvals(keys, WAIT_S).refusal('add_task', {'day': day}))
    pending = []
    while not pending:
        await asyncio.sleep(STEP_S)
        pending = [x for x in await questions_now(keys) if x.arguments == (('day', str(day)),)]
    if day % 2:
        keys.cut_off = True
        asking.cancel()
        return
    failure = await answer(keys, pending[0], yes=True)
    assert not failure, failure
    refusal = await asking
    assert not refusal, refusal
