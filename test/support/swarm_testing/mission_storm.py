"""A storm of crashes, partitions and packet loss while missions run."""

from __future__ import annotations

from random import Random
from typing import Any

from swarm_consensus.missions import ANY_ROBOT, ActivityError, Delivery, Mission, Registry, Retry
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.observer import Observer
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.virtual_swarm import VirtualSwarm

RETRY = Retry(attempts_max=50, first_ms=200, longest_ms=1000)


async def errands(mission: Mission, number: Any) -> object:
    """A mission with all kinds of steps."""
    done: list[object] = []
    for turn in range(9):
        done.append(
            await mission.activity(
                'work',
                [number, turn],
                delivery=Delivery.IDEMPOTENT,
                robot=ANY_ROBOT if turn % 3 == 1 else '',
                retry=RETRY,
            )
        )
        await mission.sleep(0.2)
    done += await mission.gather(
        *[
            mission.activity('work', [number, n], delivery=Delivery.IDEMPOTENT, retry=RETRY)
            for n in ('a', 'b')
        ]
    )
    if number % 3 == 0:
        done.append(await mission.child('leaf', number))
    try:
        done.append(await mission.activity('once', number, delivery=Delivery.AT_MOST_ONCE))
    except ActivityError as error:
        done.append(error.kind)
    return done


async def leaf(mission: Mission, number: Any) -> object:
    """Run one activity as a child mission."""
    return await mission.activity(
        'work', [number, 'leaf'], delivery=Delivery.IDEMPOTENT, retry=RETRY
    )


def code(robot: str) -> Registry:
    """Return the missions and activities of a robot."""

    def act(context: object, given: object) -> object:
        return given

    return Registry({'errands': errands, 'leaf': leaf}, {'work': act, 'once': act})


def storm(seed: int, missions: int, observer: Observer | None = None) -> MissionDriver:
    """Run one seed until all missions have started, and heal the swarm."""
    chance = Random(f'storm {seed}')
    swarm = VirtualSwarm(
        missions=code,
        seed=seed,
        faults=Faults(loss=0.2, duplication=0.05),
        mission_lease_ns=2_000_000_000,
    )
    driver = MissionDriver(swarm, takes_ms=250)
    if observer is not None:
        swarm.world.observer = observer
    swarm.elect()
    wanted = {f'm{number}': swarm.robots[number % 3] for number in range(missions)}

    def ask() -> None:
        for number, (mission, robot) in enumerate(wanted.items()):
            if driver.row(mission) is None and swarm.world.up(robot):
                driver.begin(robot, mission, 'errands', number)

    for _ in range(40):
        ask()
        swarm.run(chance.uniform(0.2, 1.0))
        act = chance.random()
        robot = chance.choice(swarm.robots)
        if act < 0.35 and all(swarm.world.up(each) for each in swarm.robots):
            swarm.world.crash(robot)
        elif act < 0.45:
            swarm.world.network.split([[robot], [r for r in swarm.robots if r != robot]])
        elif act < 0.5:
            swarm.world.network.cut_one_way(robot, chance.choice(swarm.robots))
        else:
            swarm.world.network.heal()
            for each in swarm.robots:
                if not swarm.world.up(each):
                    swarm.world.start(each)
    swarm.world.network.heal()
    swarm.world.network.faults = Faults()
    for robot in swarm.robots:
        if not swarm.world.up(robot):
            swarm.world.start(robot)
    swarm.run_until(lambda: not (ask() or any(driver.row(m) is None for m in wanted)), 30)
    return driver
