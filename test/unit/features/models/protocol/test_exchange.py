"""Tests that all robots get a bit-identical model despite loss, bad data and downtime."""

from __future__ import annotations

from dataclasses import replace

from hypothesis import given, settings
from hypothesis import strategies as st
import numpy as np
import pytest
from swarm_testing.model_swarm import ModelSwarm

from swarm_consensus.core.base.blobs import Blob, cut
from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.features.models.protocol.merge import Rule, RuleKind
from swarm_consensus.features.models.protocol.quantise import Encoding
from swarm_consensus.inference.parameters.architecture import Architecture, Tensor

# Three chunks of parameters as float32.
ARCHITECTURE = Architecture([Tensor('w', (100, 200)), Tensor('b', (300,))])
TRIMMED = Rule(RuleKind.TRIMMED_MEAN, 1)


def vector(seed: int, scale: float = 1.0) -> np.ndarray:
    random = np.random.default_rng(seed)
    return (scale * random.normal(size=ARCHITECTURE.count)).astype(np.float32)


INITIAL = vector(0)


def swarm(count: int = 3, **options) -> ModelSwarm:
    return ModelSwarm(count, ARCHITECTURE, INITIAL, **options)


def learnt(net: ModelSwarm, seed: int) -> dict[str, np.ndarray]:
    """Return the parameters of each robot after simulated training."""
    return {
        robot.name: robot.vector + vector(1000 * seed + n + 1, 0.01)
        for n, robot in enumerate(net.up)
    }


@pytest.mark.slow
@settings(max_examples=15)
@given(
    seed=st.integers(0, 2**32),
    loss=st.sampled_from([0.0, 0.2]),
    late_max=st.sampled_from([1, 10]),
    rule=st.sampled_from([Rule(), TRIMMED]),
    encoding=st.sampled_from(Encoding),
)
def test_models_are_bit_identical_for_any_message_order(seed, loss, late_max, rule, encoding):
    net = swarm(4, seed=seed, loss=loss, late_max=late_max, rule=rule, encoding=encoding)
    for number in range(3):
        net.round(learnt(net, seed % 999 + number), f'r{number:02}', 3)
        assert not np.array_equal(net.agreed(), INITIAL)
    # All robots, except perhaps late ones, computed the versions locally.
    assert sum(robot.made for robot in net.robots.values()) >= 3
    assert not any(robot.refused for robot in net.robots.values())


def test_merged_model_is_mean_of_contributions():
    net = swarm(3, encoding=Encoding.FLOAT32)
    wanted = learnt(net, 1)
    net.round(wanted, 'r00', 3)
    mean = sum(each.astype(float) for each in wanted.values()) / 3
    assert np.allclose(net.agreed(), mean, atol=1e-6)


@pytest.mark.slow
def test_error_feedback_carries_over_versions():
    net = swarm(3, encoding=Encoding.INT8)
    # Every robot takes the same small step each round; rounding alone would lose most of it.
    step = np.full(ARCHITECTURE.count, 1e-4, np.float32)
    step[::256] = 0.1
    for _ in range(20):
        net.round({r.name: r.vector + step for r in net.up}, 'r00', 3)
    moved = (net.agreed() - INITIAL)[1::256]
    assert np.allclose(moved, 20 * 1e-4, atol=4e-4)


def test_returning_robot_fetches_current_version():
    net = swarm(4)
    net.round(learnt(net, 1), 'r00', 4)
    net.down.add('r03')
    for number in (2, 3):
        net.round(learnt(net, number), 'r01', 3)
    late = net.robots['r03']
    made = late.made
    net.down.clear()
    net.run(lambda: net.follows(late))
    net.agreed()
    # This robot never had the base, so it fetched the result.
    assert late.made == made


def test_restarted_robot_restores_model_from_disk():
    net = swarm(3)
    net.round(learnt(net, 1), 'r00', 3)
    before, bytes_before = net.agreed(), net.bytes
    net.robots['r02'].reboot()
    net.run(lambda: net.follows(net.robots['r02']))
    assert np.array_equal(net.agreed(), before)
    assert net.bytes == bytes_before
    net.round(learnt(net, 2), 'r02', 3)
    net.agreed()


def test_robot_with_new_disk_fetches_model_from_peers():
    net = swarm(3)
    net.round(learnt(net, 1), 'r00', 3)
    net.robots['r02'].kept.clear()
    net.robots['r02'].reboot()
    net.run(lambda: net.follows(net.robots['r02']))
    net.agreed()


def test_model_is_available_after_its_contributors_leave():
    net = swarm(4)
    names = ['r00', 'r01', 'r02']
    net.down.add('r03')
    net.round(learnt(net, 1), 'r00', 3)
    net.down = {'r00', 'r01'}
    net.run(lambda: net.follows(net.robots['r03']))
    net.down.clear()
    assert {robot.name for robot in net.up} > set(names)
    net.agreed()


def test_late_contributions_do_not_block_new_version():
    net = swarm(4)
    net.down.add('r03')
    for robot in net.up:
        robot.contribute(robot.vector + vector(7, 0.01))
    net.run(lambda: len(net.robots['r00'].exchange.complete) == 3)
    version = net.robots['r00'].proposal(3)
    # Delete the chunks of the updates from every robot, including the proposer.
    for robot in net.robots.values():
        for manifest in version.contributions:
            for chunk in cut_of(robot, manifest.update):
                robot.kept.pop(chunk, None)
    net.down.clear()
    net.decisions.append(version.encoded())
    late = net.robots['r03']
    net.run(lambda: net.follows(late), ticks_max=2000)
    assert late.made == 0


def cut_of(robot, blob: Blob) -> list[bytes]:
    from swarm_consensus.core.base.blobs import chunks_of

    return list(chunks_of(blob, robot.kept.get))


def test_peer_serving_corrupt_chunks_only_delays_exchange():
    net = swarm(4)
    net.robots['r01'].lies = True
    net.down.add('r03')
    net.round(learnt(net, 1), 'r00', 2)
    net.down.clear()
    net.run(lambda: net.follows(net.robots['r03']))
    net.agreed()


def test_mismatched_contribution_is_refused_with_reason():
    net = swarm(2)
    robot = net.robots['r00']
    manifest = net.robots['r01'].contribute(INITIAL + 1)
    other = replace(manifest, version=manifest.version + 1, architecture=bytes(32))
    assert not robot.exchange.hear(other)
    odd = replace(manifest, update=Blob(5, manifest.update.root))
    assert not robot.exchange.hear(odd)
    robot.carry_out()
    assert 'it is for the architecture 000000000000' in robot.refused[0]
    assert 'its update has 5 bytes' in robot.refused[1]
    assert robot.exchange.refused['CONTRIBUTION'] == 2
    assert not robot.transfer.wanted


def test_contribution_with_invalid_update_is_excluded():
    net = swarm(4, encoding=Encoding.FLOAT16)
    for robot in net.up[:3]:
        robot.contribute(robot.vector + vector(3, 0.01))
    poisoner = net.robots['r03']
    honest = poisoner.contribute(poisoner.vector)
    data = np.full(ARCHITECTURE.count, np.nan, '<f2').tobytes()
    blob, chunks = cut(data)
    poisoner.kept |= chunks
    poisoner.exchange.hear(replace(honest, version=honest.version + 1, update=blob))
    one = net.robots['r00']

    def known() -> bool:
        return {each.update for each in one.exchange.complete} >= {blob} and len(
            one.exchange.complete
        ) == 4

    net.run(known)
    with pytest.raises(ParametersError, match='not finite'):
        one.proposal(3)
    version = one.proposal(3)
    assert [each.robot for each in version.contributions] == ['r00', 'r01', 'r02']
    net.decisions.append(version.encoded())
    net.run(lambda: all(map(net.follows, net.up)))
    net.agreed()


def test_invalid_decided_version_leaves_model_unchanged():
    net = swarm(3)
    net.round(learnt(net, 1), 'r00', 3)
    before = net.agreed()
    good = net.robots['r00'].exchange
    version = good._version
    assert version is not None
    bad = [
        b'',
        b'nonsense',
        replace(
            version,
            architecture=bytes(32),
            contributions=tuple(
                replace(each, architecture=bytes(32)) for each in version.contributions
            ),
        ).encoded(),
        replace(version, result=Blob(version.result.size - 4, version.result.root)).encoded(),
    ]
    for value in bad:
        net.decisions.append(value)
        net.run(lambda: all(map(net.follows, net.up)))
        assert np.array_equal(net.agreed(), before)
    assert all(robot.exchange.refused['DECISION'] >= 1 for robot in net.up)
    # The swarm continues from the current version.
    net.round(learnt(net, 2), 'r01', 3)
    assert not np.array_equal(net.agreed(), before)


def test_decided_result_is_fetched_if_local_merge_differs():
    net = swarm(3)
    for robot in net.up:
        robot.contribute(robot.vector + vector(5, 0.01))
    net.run(lambda: all(len(robot.exchange.complete) == 3 for robot in net.up))
    one = net.robots['r00']
    version = one.proposal(3)
    # The proposed result differs from the merge result, e.g. because of faulty hardware.
    other = INITIAL + 1
    blob, chunks = cut(other.astype('<f4').tobytes())
    one.kept |= chunks
    net.decisions.append(replace(version, result=blob).encoded())
    net.run(lambda: all(map(net.follows, net.up)))
    assert np.array_equal(net.agreed(), other)
    assert any('merge result differs' in text for text in net.robots['r01'].refused)


def test_too_few_contributions_are_not_merged():
    net = swarm(3, rule=TRIMMED)
    for name in ('r00', 'r01'):
        net.robots[name].contribute(INITIAL + 1)
    one = net.robots['r00']
    net.run(lambda: len(one.exchange.complete) == 2)
    with pytest.raises(ParametersError, match=r'2 contributions .* \(r00, r01\), and 3 are needed'):
        one.proposal()


def test_contributions_to_outdated_version_are_excluded():
    net = swarm(3)
    for robot in net.up:
        robot.contribute(robot.vector + vector(5, 0.01))
    one = net.robots['r00']
    net.run(lambda: len(one.exchange.complete) == 3)
    net.decisions.append(one.proposal(3).encoded())
    net.run(lambda: all(map(net.follows, net.up)))
    assert one.exchange.complete == ()
    assert all(robot.exchange.own is None for robot in net.up)
    assert one.exchange.propose(1).startswith('0 contributions')
