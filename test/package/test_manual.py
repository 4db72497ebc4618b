"""
The links, commands, options, names and examples in README and docs match the package.

The behavior of the examples is tested by test_manual_examples.py, and by test_getting_started.py
and test_client_examples.py in test/node/.
"""

from __future__ import annotations

import argparse
import ast
from collections.abc import Iterator
from functools import cache
import importlib
import inspect
from pathlib import Path
import re
import shlex
from typing import Any

import pytest
from swarm_testing.manual import FENCE, examples
import yaml

from swarm_consensus.cli._support.verbs import verb_modules
from swarm_consensus.cli.main import main, verbs
from swarm_consensus.client import AsyncioSwarmClient, SwarmClient
from swarm_consensus.core.cli.arguments import Parser
from swarm_consensus.core.settings.schema import sections
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.core.transport.dealing import deal
from swarm_consensus.core.transport.key_files import write_keys
from swarm_consensus.features.agents.judge.examples import read_examples

ROOT = Path(__file__).resolve().parents[2]
EXAMPLES = ROOT / 'swarm_consensus' / 'examples'
MANUAL = sorted((ROOT / 'docs').glob('*.md'))
PAGES = [ROOT / 'README.md', *MANUAL, *sorted((ROOT / 'models').glob('*.md'))]
# The guide for contributors describes the internals.
USER_PAGES = [page for page in PAGES if page.name != 'development.md']
EXAMPLE_PROGRAMS = [
    path for path in sorted(EXAMPLES.rglob('*.py')) if not path.is_relative_to(EXAMPLES / 'demo')
]
PUBLIC = re.compile(
    r'client|missions|(msg|srv|action|simulation|examples)(\.\w+)*'
    r'|event_log(\.files|\.reading)?|composition\.swarm_file|runtime\.\w+_events'
)

LINK = re.compile(r'\[[^\]]*\]\(([^)\s]+)\)')
SPAN = re.compile(r'`([^`\n]+)`')

# ROS options, and names that are external or invented for an example.
OPTIONS_OF_OTHERS = {'--ros-args', '--disable-rosout-logs', '--clock'}
NAMES_OF_OTHERS = {
    *('rmw_zenohd', 'ros_discovery_info'),
    *('lookahead_dist', 'staging_x_offset', 'use_rotate_to_heading', 'xy_goal_tolerance'),
}
MADE_UP = {'foxglove_bridge', 'my_package', 'red_team', 'robot_state_publisher', 'search_team'}


def benches() -> set[str]:
    return {path.stem for path in (ROOT / 'bench').rglob('*.py')}


def name_of(page: Path) -> str:
    return str(page.relative_to(ROOT))


def prose(page: Path) -> str:
    return FENCE.sub('', page.read_text())


def spans(page: Path) -> list[str]:
    """Return the inline code spans in sentences and tables."""
    return [text.replace('\\|', '|') for text in SPAN.findall(prose(page))]


def anchors(page: Path) -> set[str]:
    """Return the anchors that GitHub gives to the headings of a page."""
    found: dict[str, int] = {}
    for heading in re.findall(r'^#+ (.+)$', prose(page), re.MULTILINE):
        text = re.sub(r'\[([^\]]*)\]\([^)]*\)', r'\1', heading).lower()
        slug = re.sub(r'[^\w\- ]', '', text).replace(' ', '-')
        again = found.get(slug, 0)
        found[slug] = again + 1
        if again:
            found[f'{slug}-{again}'] = 1
    return set(found)


def resolves(page: Path, target: str) -> bool:
    path, _, anchor = target.partition('#')
    place = (page.parent / path).resolve() if path else page
    if not place.exists():
        return False
    return not anchor or anchor in anchors(place)


@pytest.mark.parametrize('page', PAGES, ids=name_of)
def test_manual_links_resolve(page: Path) -> None:
    targets = [each for each in LINK.findall(prose(page)) if '://' not in each]
    assert [each for each in targets if not resolves(page, each)] == []


def test_readme_links_to_every_manual_page() -> None:
    linked = {(ROOT / each.partition('#')[0]) for each in LINK.findall(prose(PAGES[0]))}
    assert [name_of(page) for page in MANUAL if page not in linked] == []


def test_manual_pages_referenced_in_source_exist() -> None:
    places = [ROOT / 'CHANGELOG.rst']
    for folder in ('swarm_consensus', 'msg', 'srv', 'action', 'config', 'launch', 'bench'):
        places += [each for each in (ROOT / folder).rglob('*') if each.suffix not in {'', '.pyc'}]
    wrong = [
        f'{name_of(place)}: {target}'
        for place in places
        for target in re.findall(r'\bdocs/[\w-]+\.md(?:#[\w-]+)?', place.read_text(errors='ignore'))
        if not resolves(ROOT / 'README.md', target)
    ]
    assert wrong == []


@cache
def parser_of(verb: str) -> argparse.ArgumentParser:
    parser = Parser(prog=f'swarm {verb}')
    importlib.import_module(verb_modules()[verb]).add_arguments(parser)
    return parser


def options_of(parser: argparse.ArgumentParser) -> Iterator[str]:
    for action in parser._actions:
        yield from action.option_strings
        if isinstance(action, argparse._SubParsersAction):
            for below in action.choices.values():
                yield from options_of(below)


def actions_of(parser: argparse.ArgumentParser) -> set[str]:
    return {
        name
        for action in parser._actions
        if isinstance(action, argparse._SubParsersAction)
        for name in action.choices
    }


@pytest.mark.parametrize('page', PAGES, ids=name_of)
def test_documented_commands_parse(page: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Every `swarm` command in a code block has a valid verb, options and arguments."""
    monkeypatch.setattr('swarm_consensus.cli._support.swarm_file.run_with_file', lambda *_: 0)
    for line in '\n'.join(examples(page, 'sh')).splitlines():
        if line.startswith('swarm '):
            arguments = shlex.split(line, comments=True)[1:]
            module = importlib.import_module(verb_modules()[arguments[0]])
            monkeypatch.setattr(module, 'run', lambda _: 0)
            assert main(arguments) == 0, line


@pytest.mark.parametrize('page', PAGES, ids=name_of)
def test_commands_and_options_in_the_text_exist(page: Path) -> None:
    for span in spans(page):
        words = span.split()
        if words[0] == 'swarm' and len(words) > 1 and words[1] in verbs():
            parser = parser_of(words[1])
            given = {word.partition('=')[0] for word in words if word.startswith('-')}
            assert given <= set(options_of(parser)), span
            if len(words) > 2 and (actions := actions_of(parser)):
                assert words[2] in actions, span
        else:
            assert words[0] != 'swarm' or words[1:2] in ([], ['<verb>'], ['--version']), span
    known = {option for verb in verbs() for option in options_of(parser_of(verb))}
    named = {span.split()[0] for span in spans(page) if span.startswith('--')}
    assert named - known <= OPTIONS_OF_OTHERS


def test_every_verb_is_documented() -> None:
    rows = re.findall(r'^\| `swarm ([\w-]+)', (ROOT / 'docs' / 'commands.md').read_text(), re.M)
    assert set(rows) == set(verbs())


@pytest.mark.parametrize('page', PAGES, ids=name_of)
def test_documented_make_targets_launch_files_and_executables_exist(page: Path) -> None:
    code = '\n'.join([*examples(page, 'sh'), *spans(page)])
    targets = set(re.findall(r'^([a-z-]+):', (ROOT / 'Makefile').read_text(), re.MULTILINE))
    assert set(re.findall(r'\bmake ([a-z][a-z-]*)', code)) <= targets
    arguments = {
        name
        for file in (ROOT / 'launch').glob('*.launch.py')
        for name in re.findall(r"DeclareLaunchArgument\(\s*'(\w+)'", file.read_text())
    }
    for file, rest in re.findall(r'ros2 launch swarm_consensus (\S+)(.*)', code):
        assert (ROOT / 'launch' / file).is_file(), file
        if file == 'nav2_gated.launch.py':
            rest = rest.replace(' map:=', ' ')  # declared by Nav2's bringup
        assert set(re.findall(r'(\w+):=', rest)) <= arguments, rest
    cmake = (ROOT / 'CMakeLists.txt').read_text()
    for name in re.findall(r'ros2 run swarm_consensus (\w+)', code):
        assert f'install_executable({name} ' in cmake
    for module in re.findall(r'python -m (swarm_consensus[\w.]*)', code):
        assert importlib.util.find_spec(module) is not None
    for fuzz, name in re.findall(r'(fuzz )?\bONLY=(\w+)', code):
        is_target = (ROOT / 'tools' / 'fuzz' / 'targets' / f'{name}.py').is_file()
        assert name == 'name' or (is_target if fuzz else name in benches()), name


@pytest.mark.parametrize('page', PAGES, ids=name_of)
def test_documented_topic_pub_commands_use_valid_message_fields(page: Path) -> None:
    text = '\n'.join(examples(page, 'sh'))
    for package, name, _, content in re.findall(
        r"topic pub .* (\w+)/msg/(\w+) (['\"])(.+)\3", text
    ):
        message = getattr(importlib.import_module(f'{package}.msg'), name)()
        fill(message, yaml.safe_load(content))


def fill(message: object, fields: dict[str, Any]) -> None:
    for name, value in fields.items():
        if isinstance(value, dict):
            fill(getattr(message, name), value)
        else:
            assert hasattr(message, name), name
            setattr(message, name, type(getattr(message, name))(value))


@pytest.mark.parametrize('page', PAGES, ids=name_of)
def test_files_named_in_the_manual_exist(page: Path) -> None:
    folders = '|'.join(('bench', 'config', 'launch', 'swarm_consensus', 'test', 'worlds'))
    named = {each for each in spans(page) if re.fullmatch(rf'(?:{folders})/[\w./-]+', each)}
    # Interface names, store keys and hash prefixes also look like paths.
    named = {each for each in named if not re.match(r'swarm_consensus/(?!\w+/.*\.py$)', each)}
    assert {each for each in named if not (ROOT / each).exists()} == set()


def words_of_the_source() -> set[str]:
    found: set[str] = set()
    for folder in ('swarm_consensus', 'msg', 'srv', 'action', 'config', 'launch', 'models'):
        for path in (ROOT / folder).rglob('*'):
            if path.suffix in {'.py', '.msg', '.srv', '.action', '.yaml', '.js', '.sdf'}:
                found |= set(re.findall(r'\w+', path.read_text()))
    return found


def test_identifiers_in_the_manual_exist_in_the_source() -> None:
    """Parameter, field and counter names in the manual exist in the source."""
    known = words_of_the_source() | NAMES_OF_OTHERS | MADE_UP | benches()
    # Some parameter names are composed of a prefix and a field.
    known |= {each.name for section in sections().values() for each in section.parameters}
    wrong = {
        f'{name_of(page)}: {word}'
        for page in PAGES
        for span in spans(page)
        for word in re.findall(r'(?<![\w/.-])[a-z]+(?:_[a-z]+)+(?![\w/.-])', span)
        if word not in known
    }
    assert wrong == set()


@pytest.mark.parametrize('page', PAGES, ids=name_of)
def test_python_examples_compile_and_call_existing_methods(page: Path) -> None:
    for text in examples(page, 'python'):
        compile(text, name_of(page), 'exec', ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
        for node in ast.walk(ast.parse(text)):
            if isinstance(node, ast.Import):
                for name in node.names:
                    importlib.import_module(name.name)
            elif isinstance(node, ast.ImportFrom):
                module = importlib.import_module(node.module or '')
                for name in node.names:
                    if not hasattr(module, name.name):
                        importlib.import_module(f'{module.__name__}.{name.name}')
            elif isinstance(node, ast.Call):
                check_call(node)


def private_names(text: str) -> set[str]:
    """Return the dotted names in a text that refer to private modules of this package."""
    named = re.findall(r'\bswarm_consensus\.([a-z]\w*(?:\.\w+)*)', text)
    for imported in re.findall(r'\bfrom swarm_consensus import ([\w, ]+)', text):
        named += [name.split()[0] for name in imported.split(',')]
    return {name for name in named if not PUBLIC.fullmatch(name)}


@pytest.mark.parametrize('path', USER_PAGES + EXAMPLE_PROGRAMS, ids=name_of)
def test_examples_import_only_public_modules(path: Path) -> None:
    assert private_names(path.read_text()) == set()


@pytest.mark.parametrize(
    'line',
    [
        'from swarm_consensus.core.settings.swarm_file import load_swarm',
        'from swarm_consensus.client.robot_client import RobotClient',
        'from swarm_consensus import client, features',
        "activities: ['swarm_consensus.features.missions.node:drive']",
    ],
)
def test_import_check_detects_a_private_module(line: str) -> None:
    assert len(private_names(line)) == 1


def check_call(call: ast.Call) -> None:
    """Check a client call against the method's signature."""
    path = ast.unparse(call.func).split('.')
    if path[:2] == ['self', 'swarm']:
        inspect.signature(getattr(SwarmClient, path[2])).bind(None, *call.args)
    if path[0] != 'swarm' or path[1] in {'radio', 'world', 'listen', 'run_until_led', 'run'}:
        return  # attributes of a simulated swarm
    method: Any = AsyncioSwarmClient('robot_1')
    for name in path[1:]:
        method = getattr(method, name)
    keywords = {keyword.arg: None for keyword in call.keywords if keyword.arg}
    inspect.signature(method).bind(*call.args, **keywords)


def check_examples(given: list[dict[str, Any]], text: str, folder: Path) -> None:
    """Check that an examples file for agent_node can be read."""
    for picture in [each['picture'] for each in given if 'picture' in each]:
        (folder / picture).parent.mkdir(exist_ok=True)
        (folder / picture).touch()
    (folder / 'examples.yaml').write_text(text)
    labels = [each['answer'] for each in given]
    assert len(read_examples(folder / 'examples.yaml', labels)) == len(given)


@pytest.mark.parametrize('page', PAGES, ids=name_of)
def test_yaml_examples_are_valid(page: Path, tmp_path: Path) -> None:
    """Each YAML example is a valid swarm.yaml or a valid fragment of one."""
    for text in examples(page, 'yaml'):
        given = yaml.safe_load(text)
        if isinstance(given, list):
            check_examples(given, text, tmp_path)
            continue
        if 'swarm' not in given:
            text = f'swarm: team\n{text}'
        if 'robots' not in given:
            text = f'{text}\nrobots: 7\n'
        models = given.get('inference', [])
        if 'subjects' not in given:
            subject = models[0].get('subject', 'sign') if models else 'sign'
            text += f'subjects: {{{subject}: {{labels: [a, b]}}}}\n'
        for entry in [*models, *(given.get('subjects') or {}).values()]:
            for key in ('model', 'held_out', 'labels_file'):
                if entry and key in entry and '://' not in entry[key]:
                    (tmp_path / entry[key]).parent.mkdir(exist_ok=True)
                    (tmp_path / entry[key]).write_text('stop\nyield\ngo\n')
        if 'keys' in given and not (tmp_path / given['keys']['folder']).exists():
            names = [f'robot_{number + 1}' for number in range(given.get('robots', 7))]
            keys = deal(given.get('swarm', 'team'), names, 1)
            write_keys(tmp_path / given['keys']['folder'], keys)
        assert parse_swarm(text, tmp_path / 'swarm.yaml').robots
