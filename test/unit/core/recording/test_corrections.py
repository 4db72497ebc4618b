"""Recordings of earlier releases replay to their end, and corrected results are reported."""

from __future__ import annotations

from functools import cache
import os
from pathlib import Path
import subprocess
import sys

import pytest
from swarm_testing import released_recordings
from swarm_testing.released import FIFTH_RELEASE, FOURTH_RELEASE, THIRD_RELEASE, sources_of

from swarm_consensus.cli.main import main
from swarm_consensus.core.base.behaviour import behaviour_of
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decisions.types import Decision, Level, Status
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.node.recording import runtime_factory
from swarm_consensus.core.recording.comparer import NO_OUTPUT, CallEffects, Diverged
from swarm_consensus.core.recording.corrections import (
    CorrectionComparer,
    EvidenceDetector,
    UncorrectedRobot,
)
from swarm_consensus.core.recording.replay import replay
from swarm_consensus.core.runtime.formats import NEWEST_FORMAT
from swarm_consensus.core.runtime_types.events import NameTaken
from swarm_consensus.core.subjects.messages import BeliefSeen, DecisionMade
from swarm_consensus.core.transport.frame import TrafficClass

LEVELS = ('committed', 'fused', 'agreed')
# With this seed, the leader of `agreed` is elected only if the replay runs the corrected timers.
SEED = '3'
BELIEF = BeliefSeen('sign', 0, (0.0, -1.0), 0)
PROPOSED = Decision(
    'sign', 1, 'go', b'', 1.0, Level.COMMITTED, Status.DECIDED, 7, 1, 'a', (), 0.0, ''
)


def proposed(**changes) -> CallEffects:
    return CallEffects([repr(DecisionMade(replace(PROPOSED, **changes)))], [])


def judged(**changes) -> CallEffects:
    return proposed(voters=('a', 'b'), robots=2, **changes)


def frame(traffic_class: TrafficClass) -> CallEffects:
    return CallEffects([], [(traffic_class, '', 1, b'digest')])


NOTHING = CallEffects([], [])


def compared(*calls: tuple[CallEffects, CallEffects], inputs=(BELIEF,)):
    comparer = CorrectionComparer(UncorrectedRobot('0.5.0', EvidenceDetector(), make=None))
    for number, (recorded, replayed) in enumerate(calls):
        comparer.compare(number, 0.0, inputs, recorded, replayed)
    return comparer.result(())


def test_recordings_of_this_release_are_compared_exactly():
    assert not behaviour_of(NEWEST_FORMAT).release


def test_age_alone_is_no_difference():
    assert compared((judged(), judged(oldest_age_s=0.25))) is None


@pytest.mark.parametrize(
    'call', [(judged(), judged(choice='stop')), (frame(TrafficClass.BELIEF), NOTHING)]
)
def test_correction_explains_a_difference_only_after_evidence(call):
    correction = compared((judged(), judged()), call)
    assert (correction.first.call, correction.unexplained) == (1, ())
    with pytest.raises(Diverged):
        compared(call, inputs=())


@pytest.mark.parametrize(
    'call',
    [
        (proposed(), proposed(choice='stop')),
        (frame(TrafficClass.ELECTION), NOTHING),
        (NOTHING, CallEffects([repr(NameTaken('twice'))], [])),
    ],
)
def test_correction_does_not_explain_other_differences(call):
    with pytest.raises(Diverged):
        compared(call)


def test_other_outputs_may_shift_after_a_correction_but_not_change():
    shifted = (judged(), NOTHING), (proposed(), NOTHING), (NOTHING, proposed())
    assert not compared(*shifted).unexplained
    missing = CallEffects([repr(NameTaken('twice'))], []), NOTHING
    first, second = compared(*shifted, missing, (proposed(), proposed(choice='stop'))).unexplained
    assert (first.call, first.replayed) == (3, NO_OUTPUT)
    assert "'go'" in second.recorded and "'stop'" in second.replayed


@pytest.fixture(scope='module')
def recordings(repository, tmp_path_factory):
    """Return a function that gives the directory with the scenes of a release."""

    @cache
    def record(release: str) -> Path:
        folder = tmp_path_factory.mktemp(release)
        environment = os.environ | sources_of(release, repository, folder / 'sources')
        command = [sys.executable, released_recordings.__file__, folder, SEED, 'blind', *LEVELS]
        subprocess.run(command, env=environment, check=True)
        return folder

    return record


@pytest.mark.slow
@pytest.mark.rotate(1)
@pytest.mark.parametrize(
    ('release', 'name'),
    [(THIRD_RELEASE, '0.3.0'), (FOURTH_RELEASE, '0.4.0'), (FIFTH_RELEASE, '0.5.0')],
)
def test_released_recordings_replay_to_their_end(recordings, capsys, release, name):
    folder = recordings(release)
    assert main(['replay', str(folder / 'blind')]) == 0
    for level in LEVELS:
        for robot in released_recordings.ROBOTS:
            found = replay(folder / level / f'{robot}.mcap', runtime_factory)
            assert found.whole and found.divergence is None, (level, robot)
            assert not (found.correction and found.correction.unexplained), (level, robot)
    assert main(['replay', str(folder / 'committed' / 'r1.mcap')]) == 1
    assert f'DIFFERS FROM RELEASE {name} at call' in capsys.readouterr().out


@pytest.mark.slow
def test_crash_after_a_correction_is_reported_with_all_recorded_decisions(
    recordings, monkeypatch, capsys
):
    path = recordings(FIFTH_RELEASE) / 'committed' / 'r1.mcap'
    step = RobotRuntime.step

    def crash_at_the_second_sign(runtime, inputs):
        beliefs = [item for item in inputs if isinstance(item, BeliefSeen)]
        if any(belief.log_likelihood[0] < -1 for belief in beliefs):
            raise RuntimeError('planted')
        return step(runtime, inputs)

    monkeypatch.setattr(RobotRuntime, 'step', crash_at_the_second_sign)
    assert main(['replay', str(path)]) == 1
    replayed, recorded = capsys.readouterr().out.split('THE DECISIONS DIFFER')
    assert "sign = 'stop'" in recorded and "sign = 'stop'" not in replayed
    assert 'STOPPED at call' in recorded and 'planted' in recorded
