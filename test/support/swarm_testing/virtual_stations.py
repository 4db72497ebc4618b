"""Stations in a swarm on virtual time, whose robots have a small gateway."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from itertools import count
from random import Random
from typing import Any

from swarm_consensus.core.loop.values.events import FrameArrived, Output
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.core.radio.wire.frame import Frame
from swarm_consensus.features.admin.stations.messages import (
    CallEnded,
    CallItem,
    CallOpened,
    EndCall,
    ItemArrived,
    OpenCall,
    RobotHeard,
    RobotLost,
)
from swarm_consensus.features.admin.stations.runtime.station import StationConfig, StationRuntime
from swarm_consensus.simulation.host import Host
from swarm_testing.virtual_swarm import VirtualSwarm

# The gateway answers a call to ECHO with its payload. It leaves a call to STREAM to the test.
ECHO = 1
STREAM = 2


class StationDriver:
    """The stations of a swarm with `stations=True`; it has the swarm record its frames."""

    def __init__(self, swarm: VirtualSwarm) -> None:
        self.swarm = swarm
        self._calls = count()
        self._processes = count()
        swarm.record_frames()
        swarm.listen(self._echo)

    def _echo(self, now_ns: int, place: str, output: Output) -> None:
        if isinstance(output, CallOpened) and output.endpoint == ECHO:
            for answer in (CallItem(output.call, output.payload), EndCall(output.call)):
                self.swarm.world.at(now_ns, partial(self.swarm.world.put, place, answer))

    def add_station(
        self, name: str, keys: Keys | None = None, place: str = '', **changes: Any
    ) -> StationRuntime:
        """Start a station process; `world.leave` or `world.crash` with its place ends it."""
        world = self.swarm.world
        place = place or name
        config = replace(world.config(self.swarm.robots[0]), robot=name, open_membership=True)
        host = world._hosts[place] = Host(world, place, config, keys)
        runtime = StationRuntime(
            replace(StationConfig(name, config.swarm, self.swarm.robots), **changes),
            clock=host.clock,
            transport=host,
            random=Random(f'station/{next(self._processes)}'),
            keys=keys,
        )
        host.runtime = runtime  # type: ignore[assignment]
        world._index_names()
        world._sleep(host)
        return runtime

    def call(
        self,
        place: str,
        robot: str,
        payload: bytes = b'',
        endpoint: int = ECHO,
        urgent: bool = False,
    ) -> int:
        """Open a call, and return its number."""
        call = next(self._calls)
        self.swarm.world.put(place, OpenCall(call, robot, endpoint, payload, urgent))
        return call

    def stream(self, place: str, robot: str) -> tuple[int, int]:
        """Open a stream, and return its numbers at the station and at the robot."""
        before = len(self.swarm.outputs(robot, CallOpened))
        call = self.call(place, robot, endpoint=STREAM)
        self.swarm.run(0.5)
        (opened,) = self.swarm.outputs(robot, CallOpened)[before:]
        return call, opened.call

    def items(self, call: int) -> list[bytes]:
        """Return the items of a call that have arrived."""
        return [
            o.data for _, _, o in self.swarm.told if isinstance(o, ItemArrived) and o.call == call
        ]

    def ended(self, call: int) -> CallEnded | None:
        """Return the end of a call, or None."""
        ends = [o for _, _, o in self.swarm.told if isinstance(o, CallEnded) and o.call == call]
        assert len(ends) <= 1, ends
        return ends[0] if ends else None

    def contacts(self, place: str) -> dict[str, str]:
        """Return for each robot why a station has lost it, or '' if it is heard."""
        return {
            output.robot: output.reason if isinstance(output, RobotLost) else ''
            for _, at, output in self.swarm.told
            if at == place and isinstance(output, (RobotHeard, RobotLost))
        }

    def refusals(self, robot: str) -> dict[str, int]:
        """Return a robot's counters for stations, from its latest status."""
        dropped = self.swarm.status(robot).status.evidence_dropped.items()
        return {k.removeprefix('STATION_'): n for k, n in dropped if k.startswith('STATION_')}

    def sent(self, place: str, to: str) -> list[Frame]:
        """Return the direct frames from a place to a name."""
        return [f for _, at, f in self.swarm.frames if at == place and f.header.to == f'>{to}']

    def replay(self, frames: Sequence[Frame], to: str, period_s: float = 0.01) -> None:
        """Deliver recorded frames to a place."""
        for frame in frames:
            self.swarm.world.put(to, FrameArrived(*frame))
            self.swarm.run(period_s)
