"""The missions of the depot. The schedules in doors.yaml and swarm.yaml start them."""

from swarm_consensus.missions import Mission

INBOUND = ['inbound_1', 'inbound_2']
OUTBOUND = ['outbound_1', 'outbound_2', 'outbound_3']
SHELVES = [f'shelf_{aisle}{number}' for aisle in 'abcd' for number in (1, 2)]


async def orders(mission: Mission, _: object) -> None:
    """Keep ten transports open for ten minutes. A real depot would read its orders here."""
    end, pick = mission.now() + 600, mission.random.choice

    async def one_after_another() -> None:
        while mission.now() < end:
            shelf = pick(SHELVES)
            start, goal = pick([(pick(INBOUND), shelf), (shelf, pick(OUTBOUND))])
            await mission.task(start, to=goal, work=2)

    await mission.gather(*[one_after_another() for _ in range(10)])


async def inspect(mission: Mission, _: object) -> None:
    """Look at one shelf of each aisle for five seconds, ahead of the transports."""
    await mission.gather(*[mission.task(shelf, work=5, priority=5) for shelf in SHELVES[::2]])
