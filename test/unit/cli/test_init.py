"""`swarm init` writes a valid swarm, or nothing."""

from __future__ import annotations

import errno
import io
from pathlib import Path
import shutil
import sys
import tempfile

from hypothesis import example, given, settings
from hypothesis import strategies as st
import pytest
from swarm_testing.onnx_models import mean_colour_model

from swarm_consensus.cli import init
from swarm_consensus.cli.main import main
from swarm_consensus.core.base.typed_text import normalize_text
from swarm_consensus.core.settings.swarm_file import load_swarm

MODELS = Path(__file__).resolve().parents[3] / 'models'
CLASSIFIER = ['--model', 'objects.onnx', '--labels', 'no,1,a b,#']
DETECTOR = ['--model', str(MODELS / 'object_detector.onnx'), '--detector']


class Keyboard(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.fixture(autouse=True)
def directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    shutil.copy(MODELS / 'objects.onnx', tmp_path)


def files() -> set[str]:
    return {str(path) for path in Path().rglob('*')} - {'objects.onnx'}


@pytest.mark.slow
@pytest.mark.parametrize('nav2', [[], ['--nav2']])
@pytest.mark.parametrize('model', [[], CLASSIFIER, DETECTOR])
@pytest.mark.parametrize(
    'robots',
    [
        [],
        ['--robots', '1', '--network'],
        ['--robots', '7', '--network'],
        ['--robots', 'no, null', '--hosts', '10.77.0.1,10.77.0.2'],
    ],
)
def test_init_output_passes_check_for_every_option_combination(robots, model, nav2) -> None:
    assert main(['init', *robots, *model, *nav2]) == 0
    assert main(['check', 'swarm.yaml']) == 0
    assert len(Path('swarm.yaml').read_text().splitlines()) <= 38
    swarm = load_swarm('swarm.yaml')
    assert (swarm.network.link == 'private') == bool(swarm.keys_folder) == bool(robots)


def test_generated_swarm_file_loads_without_the_model_file(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(init, '_LABELS_INLINE_MAX', 3)
    Path('labels.txt').write_text('a\nb\nc\nd\n')
    assert main(['init', '--network', '--model', 'objects.onnx']) == 0
    for name in ('labels.txt', 'objects.onnx'):
        Path(name).unlink()
    assert load_swarm('swarm.yaml', robots=[]).subjects['thing']['labels'] == list('abcd')


def test_any_file_gives_labels_and_their_numbers_stay(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(init, '_LABELS_INLINE_MAX', 3)
    Path('classes').write_text('["0 a", "1 b", "2 c", "3 d"]')
    options = ['--model', 'objects.onnx', '--normalisation', 'unit', '--labels']
    assert main(['init', *options, 'classes']) == 0
    assert load_swarm('swarm.yaml').subjects['thing']['labels'] == ['0 a', '1 b', '2 c', '3 d']
    # A list that counts from 1 has one class too many, and is not shifted.
    Path('classes').write_text('1 a\n2 b\n3 c\n4 d\n')
    assert main(['init', 'shifted', *options, 'classes']) == 2


def test_questions_are_repeated_until_the_answer_is_valid(monkeypatch: pytest.MonkeyPatch) -> None:
    answers = ['my team', 'red', 'a,b,c', 'maybe', 'Y', '', 'plain.onnx', 'kind', 'a,b,c']
    mean_colour_model(Path('plain.onnx'), [1, 3, 8, 8], {})
    monkeypatch.setattr(
        sys, 'stdin', Keyboard('\n'.join([*answers, '', 'y', 'caffe', 'symmetric', '']))
    )
    assert main(['init']) == 0
    swarm = load_swarm('swarm.yaml')
    assert (swarm.name, swarm.network.link, list(swarm.subjects)) == ('red', 'private', ['kind'])
    assert 'worker: nav2' in swarm.file.read_text()
    assert swarm.robots[0].inference[0].parameters['normalisation'] == 'symmetric'


def test_unanswered_questions_write_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, 'stdin', Keyboard('red\n'))
    assert (main(['init', 'new']), files()) == (2, set())


@pytest.mark.parametrize(
    ('words', 'reason'),
    [
        (['--robots', '0'], 'between 1 and'),
        (['--robots', 'a,a'], '"a"'),
        (['--robots', 'a,operator', '--network'], 'your own key'),
        (['--name', 'a\nb'], '--name is'),
        (['--hosts', 'a,b'], 'each of the 3 robots'),
        (['--hosts=-a,b,c'], 'must be a host name'),
        (['--labels', 'a,b'], 'needs --model'),
        (['--model', 'missing.onnx'], 'there is no file'),
        (['--model', 'objects.onnx'], '--labels'),
        (['--model', 'objects.onnx', '--labels', 'a,b'], 'labels has 2 entries'),
        (['--model', 'objects.onnx', '--labels', 'missing.txt'], 'there is no file'),
        (['--model', 'objects.onnx', '--labels', 'data.yaml'], 'there is no file'),
        (['--normalisation', 'unit'], 'needs --model'),
        ([*CLASSIFIER, '--detector'], 'looks like a classifier'),
        ([*DETECTOR[:2], '--subject', 'kind'], 'leave out --subject'),
        ([*DETECTOR[:2], '--output-kind', 'logits'], 'is for a classifier'),
    ],
)
def test_init_rejects_invalid_input_with_a_reason(
    words, reason, capsys: pytest.CaptureFixture[str]
) -> None:
    assert (main(['init', 'new', *words]), files()) == (2, set())
    assert reason in capsys.readouterr().err


@pytest.mark.parametrize('name', ['swarm.yaml', 'keys'])
def test_init_does_not_overwrite_existing_files(name: str) -> None:
    Path(name).write_text('mine')
    assert (main(['init', '--network']), files()) == (2, {name})
    assert Path(name).read_text() == 'mine'


@pytest.mark.parametrize('step', ['write_own_key', 'load_swarm'])
@pytest.mark.parametrize('error', [OSError(errno.ENOSPC, 'full'), KeyboardInterrupt()])
def test_failed_init_leaves_no_partial_files(step, error, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object) -> None:
        raise error

    monkeypatch.setattr(init, step, fail)
    assert main(['init', 'new/below', '--network']) in (1, 130)
    assert not files()


@pytest.mark.slow
@settings(max_examples=20, deadline=None)
@given(
    st.lists(
        st.text(st.characters(codec='utf-8', exclude_characters=',\0')), min_size=4, max_size=4
    )
)
@example(['a', 'b\x85c', 'c\xa0d', 'e \xad'])
def test_labels_are_written_as_given_or_refused(labels: list[str]) -> None:
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, 'swarm.yaml')
        if main(['init', folder, '--model=objects.onnx', f'--labels={",".join(labels)}']):
            assert not file.exists()
        else:
            expected = [normalize_text(label).strip() for label in labels]
            assert load_swarm(file).subjects['thing']['labels'] == expected
