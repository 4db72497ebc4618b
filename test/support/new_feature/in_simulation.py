"""Three simulated robots add to the tally."""

from __future__ import annotations

from swarm_testing.finding_codes import produces
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.tally.messages import TallyRequest, TallyResponse
from swarm_consensus.features.tally.protocol import TallyState


def test_additions_are_replicated_once_and_survive_a_restart() -> None:
    swarm = VirtualSwarm(3, snapshot_entries=4, trailing_entries=0)
    swarm.elect()
    key = 0
    for _ in range(4):
        for name in swarm.robots:
            key += 1
            # A repeated request counts once.
            for _ in range(2):
                swarm.world.put(name, TallyRequest(key, 1, f'{name}/{key}#1', SECOND))
            swarm.run(0.5)
            assert [each.key for each in swarm.outputs(name, TallyResponse)[-2:]] == [key, key]
    # The robot restores the tally from a snapshot and the entries after it.
    swarm.world.crash('r2')
    swarm.world.start('r2')
    swarm.run(5.0)
    for name in swarm.robots:
        runtime = swarm.world.runtime(name)
        assert runtime is not None and runtime._core.raft.status().first_index > 1
        assert runtime.state.of(TallyState).total == 12


@produces('tally-amount-refused')
def test_a_refused_amount_is_a_finding_until_the_next_addition() -> None:
    swarm = VirtualSwarm(1)
    swarm.elect()
    for amount, codes in ((101, ['tally-amount-refused']), (1, [])):
        swarm.world.put('r1', TallyRequest(amount, amount, f'add/{amount}#1', SECOND))
        swarm.run(5.0)
        assert [finding.code for finding in swarm.status('r1').status.findings] == codes
