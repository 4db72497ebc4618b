"""Tests of the output of `swarm replay`."""

from __future__ import annotations

from pathlib import Path
import subprocess
import sys

from mcap.writer import Writer
import pytest

from swarm_consensus.cli.main import main
from swarm_consensus.cli.replay import describe
from swarm_consensus.core.loop.recording.comparer import Divergence
from swarm_consensus.core.loop.recording.content import RecordedDecision
from swarm_consensus.core.loop.recording.replay import ReplayResult
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.features.mapping.objects.map.pages import MapPage, TrackReport
from swarm_consensus.features.mapping.objects.messages import ObjectPageNotification

DECIDED = RecordedDecision('goal', 'dock', 'COMMITTED', 'DECIDED', 7)


def test_replay_summary_shows_matching_diverging_and_corrupt_runs() -> None:
    same = ReplayResult('a', 5, 10, 1.5, 3, (DECIDED,), False, None)
    assert describe(same) == [
        'a, boot 5: 10 calls in 1.5 s, cut off, 3 frames, 1 decisions',
        "  goal = 'dock', DECIDED, committed at 7",
        '  the replay is identical, to the last frame',
    ]
    other = Divergence(4, 0.25, 'tells', 'x' * 5_000, 'nothing more')
    lines = describe(ReplayResult('a', 5, 10, 1.5, 3, (DECIDED,), True, other), quiet=True)
    assert lines[:2] == [
        'a, boot 5: 10 calls in 1.5 s, 3 frames, 1 decisions',
        '  NOT THE SAME at call 4, 0.250 s after the beginning, where it tells:',
    ]
    assert lines[2] == '    recorded: ' + 'x' * 1_000
    assert lines[3] == '    replayed: nothing more'
    late = Divergence(4, 0.25, 'tells', 'x' * 5_000 + 'a', 'x' * 5_000 + 'b')
    lines = describe(ReplayResult('a', 5, 10, 1.5, 3, (), True, late))
    assert lines[2:] == [f'    {word}: ... {"x" * 100}{end}' for word, end in
                         (('recorded', 'a'), ('replayed', 'b'))]  # fmt: skip
    damaged = ReplayResult('a', 5, 10, 1.5, 3, (), False, None, 'x.mcap: damaged from byte 9 on')
    assert describe(damaged)[1:] == [
        '  DAMAGED 1.500 s after the beginning; the replay is identical up to there:',
        '    x.mcap: damaged from byte 9 on',
    ]


def test_replay_rejects_files_that_are_not_recordings(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / 'x.mcap'
    file.write_bytes(b'x' * 100)
    empty = tmp_path / 'empty.mcap'
    empty.touch()
    heard = tmp_path / 'heard.mcap'
    writer = Writer(str(heard))
    writer.start()
    writer.add_message(writer.register_channel('/a/decision', 'cdr', 0), 0, b'', 0)
    writer.finish()
    assert main(['replay', str(file), str(empty), str(heard), str(tmp_path / 'none')]) == 2
    error = capsys.readouterr().err
    assert f'{file}: not a recording' in error and 'none' in error
    assert f'{empty}: not a recording: it is empty' in error
    assert f'{heard}: this is a recording of topics' in error and f'`swarm feed {heard}`' in error
    # A directory argument replays every file in it.
    assert main(['replay', str(tmp_path)]) == 2
    assert set(error.splitlines()[:3]) == set(capsys.readouterr().err.splitlines())


@pytest.mark.slow
def test_a_replay_needs_no_ros(tmp_path: Path) -> None:
    """Without ROS, the command runs until it finds that the file is missing."""
    code = (
        'import sys\n'
        'for name in ("rclpy", "builtin_interfaces", "swarm_consensus.msg"):\n'
        '    sys.modules[name] = None\n'
        'from swarm_consensus.cli.main import main\n'
        f'sys.exit(main(["replay", {str(tmp_path / "none")!r}]))'
    )
    done = subprocess.run([sys.executable, '-c', code], capture_output=True, text=True, check=False)
    assert done.returncode == 2 and 'No such file' in done.stderr, done.stderr


def test_replay_reconstructs_the_object_map() -> None:
    """Two robots' views of one crate are merged, and an invalid page is ignored."""

    def seen(robot: str, x_mm: int) -> ObjectPageNotification:
        track = TrackReport(
            1,
            0,
            position=(x_mm, 2000, 0),
            deviations=(60, 60, 60),
            skews=(0, 0, 0),
            size=(),
            velocity=(),
            existence=40,
            labels=((0, 0),),
            ids=(4,),
        )
        page = Codec({1: MapPage}).encode(MapPage(1_000_000, ('crate',), (track,), (), ()))
        return ObjectPageNotification(robot, 7, 1, page)

    pages = (seen('a', 1000), seen('b', 1040), ObjectPageNotification('b', 7, 2, b'none'))
    said = describe(ReplayResult('a', 5, 10, 1.5, 3, (), True, None, '', pages))
    assert said[1:3] == [
        '  its final object map:',
        '  object_4: crate at 1.02, 2.00, 0.00, seen by a, b',
    ]
