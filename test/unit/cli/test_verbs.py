"""Tests of the verbs, output and exit codes of the `swarm` command, without ROS."""

from __future__ import annotations

from hashlib import sha256
import io
import os
from pathlib import Path
import re
import subprocess
import sys

import numpy as np
from PIL import Image
import pytest
from swarm_testing.onnx_models import answering_model, linear_model

from swarm_consensus.cli._support.console import Console
from swarm_consensus.cli.main import main, verbs
from swarm_consensus.core.radio.keys.key_files import load_keys, load_public
from swarm_consensus.core.settings.reference.default_yaml import default_yaml
from swarm_consensus.core.settings.reference.parameter_tables import (
    BEGIN,
    END,
    manual_tables,
    parameter_tables,
)

GOOD = 'swarm: team\nrobots: [a, b]\nsubjects:\n  sign: {labels: [stop, go]}\n  mode:\n'


@pytest.fixture
def good(tmp_path: Path) -> Path:
    path = tmp_path / 'swarm.yaml'
    path.write_text(GOOD)
    return path


def test_every_verb_has_a_help_line() -> None:
    found = verbs()
    assert {'check', 'params', 'up'} <= set(found)
    assert all(text.endswith('.') for text in found.values()), found


@pytest.mark.slow
def test_help_lists_the_verbs(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit) as caught:
        main(['--help'])
    assert caught.value.code == 0
    said = capsys.readouterr().out
    assert all(verb in said for verb in verbs())


@pytest.mark.parametrize('arguments', [[], ['fly'], ['check']])
def test_usage_error_exits_with_code_2(
    arguments: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit) as caught:
        main(arguments)
    assert caught.value.code == 2
    assert 'usage: swarm' in capsys.readouterr().err


@pytest.mark.slow
def test_verbs_without_nodes_need_no_ros(good: Path) -> None:
    """`check` and `params` run where rclpy cannot be imported at all."""
    code = (
        'import sys\n'
        'sys.modules["rclpy"] = None\n'
        'from swarm_consensus.cli.main import main\n'
        f'sys.exit(main(["check", {str(good)!r}]) or main(["params"]))'
    )
    done = subprocess.run([sys.executable, '-c', code], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


def test_check_lists_the_nodes_of_a_valid_file(
    good: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(['check', str(good)]) == 0
    assert capsys.readouterr().out == (
        'swarm.yaml is valid: swarm team\n'
        '  /a: consensus_node\n'
        '  /b: consensus_node\n'
        '  decides sign among stop, go\n'
        '  decides mode by proposals\n'
        '  takes about 1% of an 802.11n access point when idle\n'
    )


def test_check_suggests_a_domain_id_for_a_networked_swarm(
    good: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The domain hint is omitted if the swarm has its own domain or runs on one machine."""
    good.write_text(GOOD + 'network: {discovery: subnet, open: true}\n')
    assert main(['check', str(good)]) == 0
    said = capsys.readouterr().out
    assert (network := re.search(r'`(network: \{domain_id: \d+\})`', said))
    good.write_text(GOOD + network[1].replace('{', '{discovery: subnet, open: true, ') + '\n')
    assert main(['check', str(good)]) == 0
    assert 'domain' not in capsys.readouterr().out


def test_check_names_the_rmw_implementation_that_clients_need(
    good: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv('RMW_IMPLEMENTATION', raising=False)
    good.write_text(GOOD + 'network: {middleware: rmw_cyclonedds_cpp}\n')
    assert main(['check', str(good)]) == 0
    assert '`export RMW_IMPLEMENTATION=rmw_cyclonedds_cpp`' in capsys.readouterr().err


def test_check_shows_the_nodes_of_one_robot(good: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(['check', str(good), '--robot', 'b', '--nodes']) == 0
    said = capsys.readouterr().out
    assert '/b/consensus_node:\n  ros__parameters:\n    "swarm": "team"\n' in said
    assert '# ROS_AUTOMATIC_DISCOVERY_RANGE=SYSTEM_DEFAULT' in said
    assert '/a' not in said


def test_check_lists_and_counts_all_errors_of_an_invalid_file(
    good: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    good.write_text(GOOD.replace('robots', 'robot').replace('labels', 'lables'))
    assert main(['check', str(good)]) == 2
    captured = capsys.readouterr()
    assert captured.out == ''
    assert captured.err.splitlines() == [
        f'{good}:1: robots: missing; say how many (`robots: 3`), or name them in a list',
        f'{good}:2: robot: unknown key; did you mean "robots"?',
        f'{good}:4: subjects.sign.lables: unknown key; did you mean "labels"?',
        '3 problems',
    ]


# -- models ----------------------------------------------------------------------------------------


@pytest.fixture
def seeing(good: Path) -> Path:
    text = GOOD.replace('go]}', 'go], correlation: 0.9}')
    good.write_text(text + 'inference:\n- {subject: sign, model: signs.onnx, input: tensor}\n')
    weights = np.eye(2, dtype=np.float32)
    linear_model(good.parent / 'signs.onnx', [1, 2], 9 * weights - 3)
    return good


def test_check_tries_each_model(seeing: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(['check', str(seeing)]) == 0
    assert capsys.readouterr().err == ''
    linear_model(seeing.parent / 'signs.onnx', [1, 2], np.eye(2, 3, dtype=np.float32))
    assert main(['check', str(seeing)]) == 2
    captured = capsys.readouterr()
    assert captured.out == ''
    said, count = captured.err.splitlines()
    assert said.startswith('a/inference_node, b/inference_node: model ')
    assert 'signs.onnx: labels has 2 entries' in said and 'give 3 labels' in said
    assert count == '1 problem'


def test_check_imports_missions_and_resolves_action_types(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Modules in the working directory are found too, as they are on robots."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / 'depot_code.py').write_text('async def carry(mission, order): ...')
    file = tmp_path / 'swarm.yaml'
    activities = ["'drive=action:drive:swarm_consensus/action/RunMission'"]

    def check(mission: str) -> int:
        file.write_text(
            'swarm: depot\nrobots: 2\n'
            f"consensus: {{missions: ['{mission}'], activities: [{', '.join(activities)}]}}\n"
        )
        return main(['check', str(file)])

    assert check('depot_code:carry') == 0
    capsys.readouterr()
    activities += ["'fly=action:fly:swarm_consensus/action/Fly'", "'step'"]
    assert check('depot_code:cary') == 2
    said = capsys.readouterr().err
    both = 'robot_1/consensus_node, robot_2/consensus_node: '
    assert f"{both}missions: 'depot_code:cary': there is no attribute 'cary'" in said
    assert 'there is no type swarm_consensus/action/Fly here' in said
    assert "'step' names no function; write package.module:function" in said
    assert '3 problems' in said


def test_check_warns_that_models_are_untested_without_onnxruntime(
    seeing: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, 'onnxruntime', None)
    for name in ('inspection.picture_check', 'model', 'session'):
        monkeypatch.delitem(sys.modules, f'swarm_consensus.inference.{name}', raising=False)
    assert main(['check', str(seeing)]) == 0
    assert 'the models were not tried, as onnxruntime is missing' in capsys.readouterr().err


@pytest.mark.slow
def test_check_describes_a_detector_and_its_detections(
    good: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The detector's labels come from its model file, and the swarm has no subjects."""
    finding = 'inference:\n- {task: detection, model: things.onnx}\n'
    good.write_text('swarm: team\nrobots: [a, b]\n' + finding)
    found = np.array([[(8, 16, 24, 24, 0.9, 1)]], np.float32)
    properties = {'names': "{0: 'ball', 1: 'cone'}", 'end2end': 'True'}
    answering_model(good.parent / 'things.onnx', [1, 3, 32, 32], {'output0': found}, properties)
    picture = good.parent / 'street.png'
    Image.new('RGB', (64, 32)).save(picture)
    assert main(['check', str(good), '--picture', str(picture)]) == 0
    assert capsys.readouterr().out.splitlines()[3:-1] == [
        '  a/inference_node, b/inference_node: things.onnx: end_to_end, 2 labels, 32x32 rgb by '
        'letterbox, 1 candidates by corners',
        f'    model_hash: {sha256((good.parent / "things.onnx").read_bytes()).hexdigest()}',
        '    finds ball, cone',
        '    sees 0.90 cone, pixels 16, 16 to 48, 32',
    ]
    exif = Image.Exif()
    exif[0x0112] = 6  # Orientation: rotated by 90 degrees.
    Image.new('RGB', (32, 64)).save(picture, exif=exif)
    assert main(['check', str(good), '--picture', str(picture)]) == 0
    assert 'pixels 16, 16 to 48, 32' in capsys.readouterr().out
    picture.write_text('no picture')
    assert main(['check', str(good), '--picture', str(picture)]) == 0
    assert 'sees nothing: no JPEG, PNG' in capsys.readouterr().out
    assert main(['check', str(good), '--picture', 'missing.png']) == 2
    assert 'missing.png: No such file' in capsys.readouterr().err


def test_check_warns_of_a_missing_provider_and_refuses_an_unknown_activation(
    good: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    good.write_text(
        'swarm: team\nrobots: [a]\ninference:\n- task: detection\n  model: m.onnx\n'
        '  labels: [ball, cone]\n  classes: [cone]\n'
        '  providers: [TensorrtExecutionProvider, CPUExecutionProvider]\n'
        '  provider_options: [tensorrt.trt_fp16_enable=true]\n'
    )
    answers = {'boxes': np.full((1, 20, 4), 0.5, np.float32), 'logits': np.full((1, 20, 3), -5.0)}
    answering_model(good.parent / 'm.onnx', [1, 3, 32, 32], answers)
    assert main(['check', str(good)]) == 2
    assert 'add `activation: sigmoid` or' in capsys.readouterr().err
    good.write_text(good.read_text() + '  activation: sigmoid\n  normalisation: unit\n')
    assert main(['check', str(good)]) == 0
    said = capsys.readouterr()
    assert said.out.splitlines()[-2:] == ['    runs on CPUExecutionProvider', '    finds cone']
    assert 'TensorrtExecutionProvider not in this build of onnxruntime' in said.err


# -- keys ------------------------------------------------------------------------------------------

WITH_KEYS = 'swarm: team\nrobots: [a, b, c, d]\nsubjects:\n  mode:\nkeys: {folder: keys}\n'


@pytest.fixture
def signing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    (tmp_path / 'swarm.yaml').write_text(WITH_KEYS)
    monkeypatch.chdir(tmp_path)
    return tmp_path / 'swarm.yaml'


def test_keys_generates_key_files_and_prints_where_to_copy_them(
    signing: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(['keys', str(signing)]) == 0
    assert capsys.readouterr().out == (
        'keys of swarm team, for 4 robots; any 2 of them can compute the common coin together, '
        'and the one robot that may lie cannot\n'
        '  keys/public.yaml   for every robot\n'
        '  keys/a.key         for a alone\n'
        '  keys/b.key         for b alone\n'
        '  keys/c.key         for c alone\n'
        '  keys/d.key         for d alone\n'
        '  keys/operator.key  for you; it stays on this machine\n'
        'Copy public.yaml and its own file to each robot, and none of the others. They go into '
        'keys/ beside its swarm.yaml.\n'
    )
    for robot in 'abcd':
        held = load_keys(signing.parent / 'keys', 'team', robot, 'abcd')
        assert (held.robot, held.public.faults_max) == (robot, 1)
    assert main(['check', str(signing)]) == 0
    assert f'signs and encrypts with the keys in {signing.parent}/keys\n' in capsys.readouterr().out


def test_keys_are_overwritten_only_with_force(
    signing: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(['keys', str(signing)]) == 0
    public = (signing.parent / 'keys' / 'public.yaml').read_text()
    capsys.readouterr()
    assert main(['keys', str(signing)]) == 2
    captured = capsys.readouterr()
    assert captured.out == ''
    assert 'holds keys already (a.key, b.key, c.key, d.key, public.yaml)' in captured.err
    assert (signing.parent / 'keys' / 'public.yaml').read_text() == public
    signing.write_text(WITH_KEYS.replace(', c, d', ', c'))
    assert main(['keys', str(signing), '--force']) == 0
    said = capsys.readouterr().out
    assert 'each robot can compute the common coin alone, as none may lie' in said
    assert '  keys/d.key         belongs to an earlier key set and is obsolete\n' in said
    assert (signing.parent / 'keys' / 'public.yaml').read_text() != public
    assert main(['check', str(signing)]) == 0


def test_keys_in_another_directory_print_the_setting_to_add(
    good: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(['keys', str(good)]) == 0
    assert capsys.readouterr().out.endswith('in swarm.yaml:\n\nkeys:\n  folder: keys\n')
    assert main(['keys', str(good), '--out', str(tmp_path / 'deep' / 'er')]) == 0
    assert capsys.readouterr().out.endswith('keys:\n  folder: deep/er\n')
    assert load_keys(tmp_path / 'deep' / 'er', 'team', 'b', 'ab').robot == 'b'


def test_keys_use_the_fault_tolerance_of_the_swarm_file(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / 'swarm.yaml'
    text = 'swarm: team\nrobots: 7\nsubjects: {mode: {}}\n'
    for more, faults_max in (('', 2), ('consensus: {agreed_faults_max: 1}\n', 1)):
        path.write_text(text + more)
        assert main(['keys', str(path), '--force']) == 0
        public = load_public(tmp_path / 'keys', 'team', ())
        assert public.faults_max == faults_max and len(public.robots) == 7
        assert (
            f'any {faults_max + 1} of them can compute the common coin' in capsys.readouterr().out
        )


def test_keys_rejects_an_invalid_swarm_file_or_output_path(
    good: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(['keys', str(tmp_path / 'none.yaml')]) == 2
    assert 'no such file' in capsys.readouterr().err
    assert main(['keys', str(good), '--out', str(good)]) == 2
    assert 'cannot be written' in capsys.readouterr().err


def test_keys_command_does_not_need_the_model_file(good: Path) -> None:
    good.write_text(GOOD + 'inference:\n- {subject: sign, model: nowhere.onnx}\n')
    assert main(['check', str(good)]) == 2
    assert main(['keys', str(good)]) == 0


def test_check_reports_missing_keys(signing: Path, capsys: pytest.CaptureFixture[str]) -> None:
    keys = signing.parent / 'keys'
    assert main(['check', str(signing)]) == 2
    captured = capsys.readouterr()
    assert captured.out == ''
    assert f' more: {keys}: there is no such directory; make the keys of the swarm' in captured.err
    assert captured.err.endswith('\n1 problem\n')
    assert main(['keys', str(signing)]) == 0
    capsys.readouterr()
    (keys / 'b.key').unlink()
    (keys / 'c.key').chmod(0o644)
    assert main(['check', str(signing)]) == 2
    lines = capsys.readouterr().err.splitlines()
    assert lines[0].startswith(f'b/consensus_node: {keys}/b.key: is missing; copy it from the')
    assert lines[1].startswith(
        f'c/consensus_node: {keys}/c.key: is accessible to other users (mode 0644)'
    )
    assert lines[2:] == ['2 problems']
    # A robot needs only its own key file.
    assert main(['check', str(signing), '--robot', 'a']) == 0
    assert main(['check', str(signing), '--robot', 'b']) == 2
    signing.write_text(WITH_KEYS.replace('c, d', 'c, d, e'))
    assert main(['check', str(signing), '--robot', 'a']) == 2
    assert 'public.yaml:5: has no key of e; ' in capsys.readouterr().err


def test_params_prints_tables_and_writes_yaml_and_readme(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(['params']) == 0
    assert capsys.readouterr().out == parameter_tables()
    assert main(['params', '--yaml']) == 0
    assert capsys.readouterr().out == default_yaml()
    assert main(['params', '--write-yaml', str(tmp_path / 'd.yaml')]) == 0
    assert (tmp_path / 'd.yaml').read_text() == default_yaml()
    readme = tmp_path / 'README.md'
    readme.write_text(f'a\n{BEGIN}\n{END}\nb\n')
    assert main(['params', '--write-readme', str(readme)]) == 0
    assert manual_tables().replace('#### ', '## ') in readme.read_text()


def test_params_reports_an_unwritable_output_file(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    readme = tmp_path / 'README.md'
    readme.write_text('no markers')
    assert main(['params', '--write-readme', str(readme)]) == 2
    assert BEGIN in capsys.readouterr().err
    assert main(['params', '--write-yaml', str(tmp_path / 'no' / 'folder.yaml')]) == 2
    assert 'No such file' in capsys.readouterr().err


@pytest.mark.slow
def test_broken_pipe_is_not_an_error() -> None:
    """`swarm params | head -1` ends without a traceback."""
    done = subprocess.run(
        ['sh', '-c', f'{sys.executable} -m swarm_consensus.cli.main params | head -1'],
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.stdout.startswith('#### ')
    assert done.stderr == ''


@pytest.mark.slow
def test_characters_outside_the_terminal_encoding_are_escaped(good: Path) -> None:
    good.write_text(GOOD.replace('go]', 'fährt, go]'))
    done = subprocess.run(
        [sys.executable, '-m', 'swarm_consensus.cli.main', 'check', str(good)],
        capture_output=True,
        text=True,
        check=False,
        env=os.environ | {'PYTHONIOENCODING': 'ascii'},
    )
    assert done.stdout.splitlines()[-3:-1] == [
        r'  decides sign among stop, f\xe4hrt, go',
        '  decides mode by proposals',
    ]


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def test_console_gives_each_robot_its_color_only_in_a_terminal(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.delenv('NO_COLOR', raising=False)
    plain, terminal = io.StringIO(), Terminal()
    for stream in (plain, terminal):
        console = Console(['a/x', 'a/long', 'b/x'], stream)
        console.line('a/x', 'one')
        console.line('b/x', 'two')
        console.say('three')
    assert plain.getvalue() == 'a/x    | one\nb/x    | two\nswarm  | three\n'
    assert terminal.getvalue().count('\x1b[') == 6
    monkeypatch.setenv('NO_COLOR', '1')
    assert not Console(['a/x'], Terminal()).color


@pytest.mark.slow
def test_sim_runs_a_swarm_file(good: Path, capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ['--robots', '3', '--seconds', '4', '--loss', '0.1']
    assert main(['sim', str(good), *arguments]) == 0
    said = capsys.readouterr().out
    assert '3 robots of team' in said and 'decided 4' in said


@pytest.mark.parametrize(
    ('arguments', 'message'),
    [
        (['--loss', '2'], 'loss is 2.0'),
        (['--robots', '0'], 'at least 1 robot'),
        (['--seconds', '-1'], '--seconds is -1'),
    ],
)
def test_sim_rejects_invalid_arguments(
    good: Path, capsys: pytest.CaptureFixture[str], arguments: list[str], message: str
) -> None:
    assert main(['sim', str(good), *arguments]) == 2
    assert message in capsys.readouterr().err
