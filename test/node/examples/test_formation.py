"""The formation example: the program of one robot, and a short run with real processes."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from pathlib import Path
import re

from geometry_msgs.msg import PoseStamped, Twist
from PIL import Image
import pytest
import rclpy
from rclpy.signals import SignalHandlerOptions
from swarm_testing.processes import ProcessGroup
from swarm_testing.readme import recipe

from swarm_consensus.client import Decision, Level, Reading, Status
from swarm_consensus.core.base.values import replace
from swarm_consensus.examples.formation import READ_VALID_S, FormationNode

DECIDED = Decision(
    subject='target',
    revision=1,
    choice='x=1.00 ± 0.05, y=4.00 ± 0.05',
    value=b'',
    confidence=0.95,
    level=Level.COMMITTED,
    status=Status.DECIDED,
    index=1,
    term=1,
    proposer='robot_1',
    voters=('robot_1',),
    latency_s=0.0,
    reason='',
)


@pytest.fixture
def node(ros_environment: dict[str, str]) -> Iterator[FormationNode]:
    """The program, without a consensus_node."""
    rclpy.init(args=[], signal_handler_options=SignalHandlerOptions.NO)
    program = FormationNode()
    yield program
    program.swarm.close()
    program.destroy_node()
    rclpy.shutdown()


def test_robot_drives_only_while_it_has_a_recent_decided_answer(
    node: FormationNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    commands: list[Twist] = []
    monkeypatch.setattr(node.cmd_vel, 'publish', commands.append)
    clock_s = 0.0
    monkeypatch.setattr('swarm_consensus.examples.formation.monotonic', lambda: clock_s)

    def velocity() -> tuple[float, float]:
        node.on_pose(PoseStamped())
        return commands[-1].linear.x, commands[-1].linear.y

    def answer(*decisions: Decision) -> None:
        async def read(subject: str, **_: object) -> Reading:
            return Reading(subject, Status.DECIDED, '', 1, '', decisions)

        monkeypatch.setattr(node.swarm, 'read', read)
        asyncio.run(node.ask_swarm())

    assert velocity() == (0, 0)
    expired = replace(DECIDED, status=Status.UNDECIDED, choice='')
    for weaker in ([], [replace(DECIDED, status=Status.LOW_CONFIDENCE)], [expired]):
        answer(DECIDED)
        # The place is at (3, 4), and the speed is limited to 1 m/s.
        assert velocity() == pytest.approx((0.6, 0.8))
        answer(*weaker)
        assert velocity() == (0, 0)
    answer(DECIDED)
    clock_s += READ_VALID_S
    assert velocity() == (0, 0)


@pytest.mark.soak
@pytest.mark.alone
def test_formation_holds_with_a_broken_sensor_and_a_killed_leader(
    processes: ProcessGroup, tmp_path: Path
) -> None:
    # A slow target leaves seconds for a stall, and still outruns robots that stop at the kill.
    demo = processes.start(
        [*recipe(['make', 'demo-formation']), '--seconds', '14', '--speed', '0.18',
         '--output', str(tmp_path), '--animation', str(tmp_path / 'run.gif')],
        name='demo',
    )  # fmt: skip
    # Each step gets its own timeout, since the machine may be busy.
    for said in ('ready after', 'in formation', 'breaks', 'killed with -9', 'the formation held'):
        demo.wait_for_output(said)
    assert demo.wait() == 0
    for event in ('it stood still', 'a new leader:', 'the next revision of the answer:'):
        assert re.search(f'{event} after [0-9.]+ s', demo.output)
    assert 'Traceback' not in (tmp_path / 'robots.log').read_text()
    with Image.open(tmp_path / 'run.gif') as gif:
        assert gif.n_frames > 10
