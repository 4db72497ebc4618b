"""The rotation never leaves out a whole file, and every test gets its turn."""

import ast
from collections import Counter
from itertools import product
import os
import re
import subprocess
import sys

import pytest
from swarm_testing.declarations import regular_functions
from swarm_testing.rotation import PERIOD, chosen

COLLECT_18_ROTATIONS = """
import pytest
from swarm_testing.rotation import Rotation
for number in range(18):
    assert pytest.main(['--collect-only', '-q', '-m', 'not soak'], [Rotation(number)]) == 0
    print('END')
"""
TESTS = """
import pytest
@pytest.mark.rotate(1)
@pytest.mark.parametrize('x', [1, pytest.param(2, marks=pytest.mark.soak), 3])
def test_rotated(x): pass
@pytest.mark.parametrize('x', [1, 2])
def test_whole(x): pass
@pytest.mark.rotate(1, only='seed')
@pytest.mark.parametrize('seed', [7, 8])
@pytest.mark.parametrize('x', [[1], [2]])
def test_seeded(x, seed): pass
@pytest.mark.every_third_run
def test_third_a(): pass
@pytest.mark.every_third_run
@pytest.mark.rotate(1)
@pytest.mark.parametrize('x', [1, 2, 3])
def test_third_b(x): pass
@pytest.mark.every_third_run
def test_third_c(): pass
"""


def test_all_cases_run_equally_often():
    for cases, count in product(range(1, 20), range(1, 8)):
        runs = Counter(each for turn in range(cases) for each in chosen(cases, count, turn))
        assert runs == dict.fromkeys(range(cases), min(cases, count))


@pytest.mark.slow
def test_only_marked_tests_take_turns_and_only_among_their_selected_cases(repository, tmp_path):
    (tmp_path / 'test_it.py').write_text(TESTS)
    variables = {'PYTHONPATH': f'{repository}/test/support', 'PYTEST_DISABLE_PLUGIN_AUTOLOAD': '1'}
    command = [sys.executable, '-c', COLLECT_18_ROTATIONS]
    output = subprocess.check_output(command, cwd=tmp_path, env=os.environ | variables, text=True)

    assert Counter(re.findall(r'::test_(\S+)', output)) == {
        **dict.fromkeys(['whole[1]', 'whole[2]'], 18),
        **dict.fromkeys(['rotated[1]', 'rotated[3]'], 9),
        **dict.fromkeys(['seeded[x0-7]', 'seeded[x0-8]', 'seeded[x1-7]', 'seeded[x1-8]'], 9),
        **dict.fromkeys(['third_a', 'third_c'], 6),
        **dict.fromkeys(['third_b[1]', 'third_b[2]', 'third_b[3]'], 2),
    }
    assert [run.count('::test_third') for run in output.split('END')[:-1]] == [1] * 18


def test_each_file_keeps_a_test_in_every_run(repository):
    for file in (repository / 'test').rglob('test_*.py'):
        text = file.read_text()
        if 'every_third_run' not in text:
            continue
        marks = [
            {ast.unparse(mark).removeprefix('pytest.mark.') for mark in function.decorator_list}
            for function in regular_functions(ast.parse(text))
            if function.name.startswith('test_')
        ]
        one_always_runs = any('every_third_run' not in each for each in marks)
        # Tests marked `alone` have a run of their own, and take turns among themselves.
        taking_turns = sum('alone' not in each for each in marks)
        assert one_always_runs or taking_turns >= PERIOD, file
