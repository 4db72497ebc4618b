"""Adds to the tally through the Python client, and prints the result."""

import asyncio

from swarm_testing.patience import WAIT_S

from swarm_consensus.client import SwarmClient


async def main() -> None:
    """Add 4 at the robot `beta`."""
    async with SwarmClient.connect('beta', timeout=WAIT_S) as swarm:
        print((await swarm.tally.add(4, timeout=WAIT_S)).raise_for_status().reason)


asyncio.run(main())
