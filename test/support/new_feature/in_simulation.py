"""Three robots in a simulation that add to the tally; prints what each of them has."""

from __future__ import annotations

from swarm_testing.virtual_swarm import Swarm

from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.runtime.config import SECOND
from swarm_consensus.core.runtime.proposals import NOT_ALL_KNOW
from swarm_consensus.core.runtime.tally_feature import TallyRequest, TallyResponse
from swarm_consensus.decision.tally import Tally

swarm = Swarm(3, snapshot_entries=4, trailing_entries=0)
swarm.elect()
# Nothing of it gets into the log before all robots have said that they know it.
swarm.world.put('r1', TallyRequest(0, 1, 'early#1', SECOND))
swarm.run(2.0)
[refused] = swarm.outputs('r1', TallyResponse)
assert (refused.status, refused.reason) == (Status.REFUSED, NOT_ALL_KNOW)
key = 0
for _ in range(4):
    for name in swarm.robots:
        key += 1
        # Twice the same request counts once.
        for _ in range(2):
            swarm.world.put(name, TallyRequest(key, 1, f'{name}/{key}#1', SECOND))
        swarm.run(0.5)
        assert [each.key for each in swarm.outputs(name, TallyResponse)[-2:]] == [key, key]
# It comes back from a snapshot and what followed it.
swarm.world.crash('r2')
swarm.world.start('r2')
swarm.run(5.0)
for name in swarm.robots:
    runtime = swarm.world.runtime(name)
    assert runtime is not None and runtime._raft.status().first_index > 1
    print(runtime._state.of(Tally).total)
