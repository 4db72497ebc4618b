"""cmake/fast_generators.py changes the speed of the interface generators, not their output."""

from __future__ import annotations

import importlib.util
import json
from pathlib import Path
import subprocess
import sys

import lark
import pytest
from rosidl_parser import parser
from swarm_testing.seeds import rest_in_soak

PROGRAM = Path(__file__).resolve().parents[2] / 'cmake' / 'fast_generators.py'
# The ROS 2 wheels and our interfaces are installed here.
PREFIX = Path(sys.prefix)
PACKAGES = ('nav2_msgs', 'tf2_msgs', 'vision_msgs', 'swarm_consensus')

_SPEC = importlib.util.spec_from_file_location('fast_generators', PROGRAM)
fast_generators = importlib.util.module_from_spec(_SPEC)
_SPEC.loader.exec_module(fast_generators)


def refuse(text: str) -> lark.Tree:
    raise AssertionError(f'the slow parser was needed for\n{text}')


def plain(tree: lark.Tree | lark.Token) -> object:
    """Return a tree as tuples. The digits of a number are joined, as rosidl does."""
    if isinstance(tree, lark.Token):
        return str(tree)
    if tree.data == 'decimal_literal':
        return ''.join(tree.children)
    return (str(tree.data), *map(plain, tree.children))


def constant(declaration: str) -> str:
    return f'module p {{ module msg {{ module M_Constants {{ const {declaration}; }}; }}; }};'


@pytest.mark.parametrize(
    'declaration',
    ['uint8 A = 0', 'uint16 A = 901', 'int8 A = -10', 'double A = 0.5', 'double A = 10e-3'],
)
def test_numbers_are_parsed_as_by_the_standard_parser(declaration: str) -> None:
    text = constant(declaration)
    fast = fast_generators.fast_parser(refuse)
    assert plain(fast(text)) == plain(parser.get_ast_from_idl_string(text))


def test_standard_parser_reports_invalid_text() -> None:
    with pytest.raises(AssertionError, match='slow parser'):
        fast_generators.fast_parser(refuse)(constant('uint8 = 1'))


def test_unknown_grammar_keeps_the_standard_parser(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(parser, 'grammar', parser.grammar.replace('"1".."9"', '/[1-9]/'))
    assert fast_generators.fast_parser(refuse) is refuse


@pytest.mark.slow
@pytest.mark.parametrize('package', rest_in_soak(PACKAGES, kept=3))
def test_every_interface_is_parsed_as_by_the_standard_parser(package: str) -> None:
    fast = fast_generators.fast_parser(refuse)
    files = sorted((PREFIX / 'share' / package).glob('*/*.idl'))
    assert files
    for file in files:
        text = file.read_text()
        assert plain(fast(text)) == plain(parser.get_ast_from_idl_string(text)), file


@pytest.mark.slow
def test_generator_writes_the_same_files(tmp_path: Path) -> None:
    name = 'rosidl_generator_py'
    generator = PREFIX / 'lib' / name / name
    share = PREFIX / 'share' / 'swarm_consensus'
    interfaces = ('msg/Frame.idl', 'msg/Decision.idl', 'srv/KeyValue.idl', 'action/Decide.idl')

    def generated(output: Path, *wrapper: Path) -> dict[Path, str]:
        arguments = {
            'package_name': 'swarm_consensus',
            'output_dir': str(output),
            'template_dir': str(PREFIX / 'share' / name / 'resource'),
            'idl_tuples': [f'{share}:{interface}' for interface in interfaces],
            'target_dependencies': [],
        }
        file = output.with_suffix('.json')
        file.write_text(json.dumps(arguments))
        options = ['--generator-arguments-file', file, '--typesupport-impls=rosidl_typesupport_c']
        subprocess.run([sys.executable, *wrapper, generator, *options], check=True)
        return {path.relative_to(output): path.read_text() for path in output.rglob('*.*')}

    standard = generated(tmp_path / 'standard')
    assert len(standard) > len(interfaces)
    assert generated(tmp_path / 'fast', PROGRAM) == standard
