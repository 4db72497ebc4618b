"""Tests of paging through all missions while missions are added and removed."""

from __future__ import annotations

import asyncio

import pytest

from swarm_consensus.client import MissionList, MissionReport, MissionStatus, Status
from swarm_consensus.features.fleet.missions.client.pages import MissionPages

PAGE = 1000


def report(name: str) -> MissionReport:
    return MissionReport(name, 'code', MissionStatus.RUNNING, 1, '', '', False, None, '', '', (), 1)


class Robot:
    """Fake robot that lists missions by name and adds or removes some after each page."""

    def __init__(self, count: int) -> None:
        self.names = {f'm{number:05}' for number in range(count)}
        self.come: list[str] = []
        self.go: list[str] = []
        self.asked = 0

    async def page(self, first: int) -> MissionList:
        self.asked += 1
        place = first - 1
        names = sorted(self.names)
        found = tuple(report(name) for name in names[place : place + PAGE])
        self.names |= {*self.come}
        self.names -= {*self.go}
        return MissionList(Status.DECIDED, '', found, (), place + PAGE < len(names))


def read_all(robot: Robot) -> list[str]:
    async def read() -> list[str]:
        pages, found, more = MissionPages(robot.page), [''], True
        while more:
            page = await pages.read(found[-1])
            assert page is not None
            found += [each.mission for each in page[0]]
            more = page[1] and bool(page[0])
        return found[1:]

    return asyncio.run(read())


@pytest.mark.parametrize('count', [0, 1, PAGE - 1, PAGE, PAGE + 1, 2 * PAGE - 1, 3500])
def test_paging_returns_each_mission_once(count: int) -> None:
    robot = Robot(count)
    assert read_all(robot) == sorted(robot.names)
    assert robot.asked <= 1 + count // (PAGE - 1)


def test_paging_misses_no_mission_during_concurrent_add_and_remove() -> None:
    robot = Robot(3500)
    robot.go = [f'm{number:05}' for number in range(0, 900, 2)]
    assert read_all(robot) == sorted(robot.names | {*robot.go})
    robot = Robot(3500)
    robot.come = [f'a{number:05}' for number in range(1500)]
    assert read_all(robot) == sorted(robot.names - {*robot.come})
