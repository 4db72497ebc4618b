"""Tests of announcing, fetching, merging and deciding models on virtual time."""

from __future__ import annotations

import numpy as np
import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.blobs import Blob, cut, join
from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import Notice
from swarm_consensus.features.models.messages import (
    ModelApplied,
    ModelChunksUsed,
    ModelContributed,
    ModelJob,
    ModelMade,
    ModelMergeRequest,
    ModelMergeResponse,
    ModelReady,
    ModelReport,
)
from swarm_consensus.features.models.protocol.contributions import ContributionManifest
from swarm_consensus.features.models.protocol.merge import Rule, RuleKind
from swarm_consensus.features.models.protocol.messages import ContributionNotification
from swarm_consensus.features.models.protocol.model_work import ContributionError, contribute, make
from swarm_consensus.features.models.protocol.quantise import Encoding, ErrorFeedback
from swarm_consensus.features.models.protocol.version import ModelVersion, version_from
from swarm_consensus.features.models.runtime import feature as model_feature
from swarm_consensus.features.models.runtime.feature import ModelFeature
from swarm_consensus.features.models.runtime.setup import ModelSetup
from swarm_consensus.inference.parameters.architecture import (
    Architecture,
    Tensor,
    from_bytes,
    to_bytes,
)
from swarm_consensus.simulation.network import Faults

# Three chunks of parameters.
ARCHITECTURE = Architecture([Tensor('w', (20_000,))])
INITIAL = np.linspace(-1, 1, 20_000).astype(np.float32)
FIRST, FIRST_CHUNKS = cut(to_bytes(INITIAL))


class ModelWorkers:
    """The model workers of a virtual swarm."""

    def __init__(self, robots: int = 3, *, merge_at: int = 0, rule: Rule = Rule(), **more) -> None:  # noqa: B008
        setup = ModelSetup('net', ARCHITECTURE, FIRST, rule, merge_at)
        self.swarm = VirtualSwarm(robots, models=(setup,), **more)
        self._jobs = self.swarm.inbox(ModelJob, ModelChunksUsed)
        self._version = 0
        for robot in self.swarm.robots:
            self._keep(robot, FIRST_CHUNKS)

    def _keep(self, robot: str, chunks: dict[bytes, bytes]) -> None:
        for name, data in chunks.items():
            self.swarm.world.chunks(robot).keep(name, data)

    def in_force(self, robot: str) -> Blob:
        return self.swarm.outputs(robot, ModelReady)[-1].ready.result

    def vector(self, robot: str) -> np.ndarray:
        data = join(self.in_force(robot), self.swarm.world.chunks(robot).read)
        assert data is not None
        return from_bytes(data)

    def contribute(
        self, robot: str, vector: np.ndarray, base: Blob | None = None
    ) -> ContributionManifest:
        self._version += 1
        manifest, made = contribute(
            vector.astype(np.float32),
            base or self.in_force(robot),
            ARCHITECTURE,
            self.swarm.world.chunks(robot).read,
            robot=robot,
            version=self._version,
            weight=1.0,
            encoding=Encoding.FLOAT16,
            feedback=ErrorFeedback(ARCHITECTURE.count),
        )
        self._keep(robot, made.chunks)
        self.swarm.world.put(robot, ModelContributed('net', manifest))
        return manifest

    def work(self, seconds: float) -> None:
        """Advance time and run the robots' model jobs."""
        self.swarm.run_in_steps(seconds, 0.1, after=self._run_jobs)

    def _run_jobs(self) -> None:
        for _, robot, output in self._jobs.drain():
            if isinstance(output, ModelJob):
                self._make(robot, output)
            else:
                self.swarm.world.chunks(robot).collect(output.chunks)

    def _make(self, robot: str, job: ModelJob) -> None:
        try:
            made = make(job.make, ARCHITECTURE, self.swarm.world.chunks(robot).read)
        except ContributionError as error:
            done = ModelMade('net', job.make, None, str(error), error.manifest)
            self.swarm.world.put(robot, done)
            return
        except ParametersError as error:
            self.swarm.world.put(robot, ModelMade('net', job.make, None, str(error)))
            return
        self._keep(robot, made.chunks)
        self.swarm.world.put(robot, ModelMade('net', job.make, made.blob))
        if job.make.wanted is None:
            version = ModelVersion(
                bytes.fromhex(ARCHITECTURE.hash),
                job.make.base.root,
                job.make.rule,
                job.make.contributions,
                made.blob,
            )
            self.swarm.propose(
                robot, 'v', 'model/net', expected=job.revision, value=version.encoded()
            )


@pytest.mark.slow
def test_contributions_merge_into_same_model_on_all_robots():
    workers = ModelWorkers(faults=Faults(loss=0.1))
    workers.swarm.elect()
    for number, robot in enumerate(workers.swarm.robots):
        workers.contribute(robot, INITIAL + number)
    workers.work(6)
    workers.swarm.world.put('r2', ModelMergeRequest(7, 'net', 3))
    workers.work(6)
    vectors = {workers.vector(robot).tobytes() for robot in workers.swarm.robots}
    assert len(vectors) == 1
    assert np.allclose(workers.vector('r1'), INITIAL + 1, atol=1e-3)
    for robot in workers.swarm.robots:
        ready = workers.swarm.outputs(robot, ModelReady)[-1]
        assert ready.ready.revision == 1
        assert len(workers.swarm.outputs(robot, ModelApplied)) == 1
        report = workers.swarm.outputs(robot, ModelReport)[-1]
        assert report.models[0].ready and report.models[0].revision == 1
        assert report.wanted == 0 and report.chunks.wrong_hash == 0


@pytest.mark.slow
def test_leader_merges_automatically_with_enough_contributions():
    workers = ModelWorkers(merge_at=3)
    leader = workers.swarm.elect()
    for robot in workers.swarm.robots[:2]:
        workers.contribute(robot, INITIAL + 1)
    workers.work(4)
    assert not any(workers.swarm.outputs(robot, ModelJob) for robot in workers.swarm.robots)
    workers.contribute(workers.swarm.robots[2], INITIAL + 1)
    workers.work(6)
    tried = [
        robot
        for robot in workers.swarm.robots
        for job in workers.swarm.outputs(robot, ModelJob)
        if job.make.wanted is None
    ]
    assert tried == [leader]
    assert np.allclose(workers.vector('r3'), INITIAL + 1, atol=1e-3)


@pytest.mark.slow
def test_restarted_and_returning_robots_catch_up():
    workers = ModelWorkers(4, merge_at=3)
    workers.swarm.elect()
    workers.swarm.world.crash('r4')
    for robot in workers.swarm.robots[:3]:
        workers.contribute(robot, INITIAL + 1)
    workers.work(8)
    workers.swarm.world.crash('r1')
    workers.swarm.run(1)
    for robot in ('r1', 'r4'):
        workers.swarm.world.start(robot)
    workers.work(10)
    for robot in workers.swarm.robots:
        assert workers.swarm.outputs(robot, ModelReady)[-1].ready.revision == 1, robot
    assert len({workers.vector(robot).tobytes() for robot in workers.swarm.robots}) == 1


@pytest.mark.slow
def test_decided_parameters_survive_full_swarm_shutdown():
    """Decided parameters survive a full shutdown, even if a robot waits long for its peers."""
    workers = ModelWorkers(merge_at=3)
    workers.swarm.elect()
    for robot in workers.swarm.robots:
        workers.contribute(robot, INITIAL + 1)
    workers.work(8)
    decided = workers.vector('r1').tobytes()
    for robot in workers.swarm.robots:
        workers.swarm.world.crash(robot)
    workers.swarm.run(1)
    workers.swarm.world.start('r1')
    workers.work(130)
    assert workers.in_force('r1') == FIRST and not workers.swarm.outputs('r1', ModelChunksUsed)
    for robot in workers.swarm.robots[1:]:
        workers.swarm.world.start(robot)
    workers.work(15)
    assert {workers.vector(robot).tobytes() for robot in workers.swarm.robots} == {decided}
    (used,) = workers.swarm.outputs('r1', ModelChunksUsed)
    assert used.chunks >= set(cut(decided)[1]) and not FIRST_CHUNKS.keys() & used.chunks


@pytest.mark.slow
def test_unavailable_decided_parameters_are_reported(monkeypatch):
    monkeypatch.setattr(model_feature, 'LACKING_NS', 2 * SECOND)
    workers = ModelWorkers(merge_at=3)
    workers.swarm.elect()
    for robot in workers.swarm.robots:
        workers.contribute(robot, INITIAL + 1)
    workers.work(8)
    for robot in workers.swarm.robots:
        workers.swarm.world.crash(robot)
        workers.swarm.world.chunks(robot).collect(FIRST_CHUNKS)
        workers.swarm.world.start(robot)
    workers.swarm.run(6)
    (lack,) = [
        each.text for each in workers.swarm.outputs('r1', Notice) if 'not arrived' in each.text
    ]
    assert lack.startswith('model net: revision 1 was decided but has not arrived within 2 s')


@pytest.mark.slow
def test_nan_contribution_is_excluded_and_reported():
    workers = ModelWorkers(4, rule=Rule(RuleKind.TRIMMED_MEAN, 1))
    workers.swarm.elect()
    for robot in workers.swarm.robots[:3]:
        workers.contribute(robot, INITIAL + 1)
    honest = workers.contribute('r4', INITIAL)
    poison, chunks = cut(np.full(ARCHITECTURE.count, np.nan, '<f2').tobytes())
    workers._keep('r4', chunks)
    bad = ContributionManifest(
        'r4', honest.version + 1, honest.base, honest.architecture, 1.0, honest.encoding, poison
    )
    workers.swarm.world.put('r4', ModelContributed('net', bad))
    workers.work(6)
    workers.swarm.world.put('r1', ModelMergeRequest(7, 'net', 3))
    workers.work(6)
    decision = workers.swarm.decisions('r1')[-1]
    contributors = [each.robot for each in version_from(decision.value).contributions]
    assert contributors == ['r1', 'r2', 'r3']
    notices = [notice.text for notice in workers.swarm.outputs('r1', Notice)]
    assert any('of r4: the update holds a number that is not finite' in text for text in notices)
    assert np.allclose(workers.vector('r4'), INITIAL + 1, atol=1e-3)


def test_forged_or_malformed_contribution_is_dropped():
    workers = ModelWorkers()
    workers.swarm.elect()
    manifest = workers.contribute('r1', INITIAL + 1)
    workers.work(3)
    other = ContributionNotification('net', manifest.encoded().replace(b'r1', b'r3'))
    work = workers.swarm.world.runtime('r2').feature(ModelFeature)
    assert work.hear('r1', other) == 'FORGED'
    assert work.hear('r1', ContributionNotification('net', b'x')) == 'NO_MANIFEST'
    assert work.hear('r1', ContributionNotification('sky', manifest.encoded())) == 'NO_MODEL'
    assert workers.swarm.outputs('r2', ModelReport)[-1].models[0].known == ('r1',)


@pytest.mark.parametrize(
    ('model', 'least', 'reason'), [('net', 1, '0 contributions'), ('sky', 1, "no model 'sky'")]
)
def test_impossible_merge_request_is_refused_with_reason(model, least, reason):
    workers = ModelWorkers()
    workers.swarm.elect()
    workers.swarm.world.put('r1', ModelMergeRequest(5, model, least))
    workers.swarm.run(0.2)
    (answer,) = workers.swarm.outputs('r1', ModelMergeResponse)
    assert answer.key == 5 and reason in answer.reason


def test_idle_models_add_no_traffic():
    without, with_model = VirtualSwarm(), ModelWorkers().swarm
    sent = []
    for swarm in (without, with_model):
        swarm.elect()
        swarm.run(5)
        before = swarm.status('r1').status.frames.sent
        swarm.run(10)
        sent.append(swarm.status('r1').status.frames.sent - before)
    assert abs(sent[0] - sent[1]) <= 2
