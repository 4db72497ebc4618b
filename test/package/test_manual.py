"""
The links, names and examples in README and docs match the package.

test_manual_commands.py checks the commands. The behavior of the examples is tested by
test_manual_examples.py, and in test/node/manual/.
"""

from __future__ import annotations

import ast
from functools import cache
import importlib
import inspect
from pathlib import Path
import re
from typing import Any

import pytest
from swarm_testing.manual import MANUAL, PAGES, README, ROOT, cases, examples, name_of, prose, spans
import yaml

from swarm_consensus.client import AsyncioSwarmClient, SwarmClient
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.key_files import write_keys
from swarm_consensus.core.settings.schema import sections
from swarm_consensus.core.settings.swarm_file import SwarmFileError, parse_swarm
from swarm_consensus.features.agents.judge.examples import read_examples

EXAMPLES = ROOT / 'swarm_consensus' / 'examples'
# The guide for contributors describes the internals.
USER_PAGES = [page for page in PAGES if page.name != 'development.md']
EXAMPLE_PROGRAMS = [
    *(x for x in sorted(EXAMPLES.rglob('*.py')) if not x.is_relative_to(EXAMPLES / 'demo')),
    # The other demos run simulations of the internals; this one is a user's program.
    EXAMPLES / 'demo' / 'object_tour.py',
]
PUBLIC = re.compile(
    r'client|missions|(msg|srv|action|simulation|examples)(\.\w+)*'
    r'|core\.(storage\.files|settings\.swarm_file)'
    r'|features\.(event_log\.store\.reading|[\w.]+\.messages)'
)

# The upgrade guide, the specification and the generated references.
PAGES_WITH_FORMATS = {'upgrading.md', 'wire.md', 'client.md', 'parameters.md'}
FORMAT_OR_RELEASE = re.compile(r'\b(?:formats?\s+\d+|releases?\s+0\.\d)', re.I)

CONTRIBUTOR_PAGES = [ROOT / 'CONTRIBUTING.md', *sorted((ROOT / 'bench').rglob('*.md'))]

LINK = re.compile(r'\[[^\]]*\]\(([^)\s]+)\)')

# Names that are external or invented for an example.
NAMES_OF_OTHERS = {
    *('rmw_zenohd', 'ros_discovery_info', 'weak_and_warn'),
    *('lookahead_dist', 'staging_x_offset', 'use_rotate_to_heading', 'xy_goal_tolerance'),
}
MADE_UP = {'foxglove_bridge', 'my_package', 'red_team', 'robot_state_publisher', 'search_team'}


def helpers_of_tests() -> set[str]:
    files = (ROOT / 'test' / 'support').rglob('*.py')
    return {name for file in files for name in re.findall(r'^def (\w+)', file.read_text(), re.M)}


def benches() -> set[str]:
    return {path.stem for path in (ROOT / 'bench').rglob('*.py')}


def links(page: Path) -> list[str]:
    """Return the targets of the links within the repository."""
    return [target for target in LINK.findall(prose(page)) if '://' not in target]


@cache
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


@pytest.mark.parametrize(
    'page', [page for page in PAGES + CONTRIBUTOR_PAGES if links(page)], ids=name_of
)
def test_manual_links_resolve(page: Path) -> None:
    assert [target for target in links(page) if not resolves(page, target)] == []


def test_broken_links_are_found_and_rejected(tmp_path: Path) -> None:
    page = tmp_path / 'page.md'
    page.write_text('# The `top`\n[a](#the-top), [b](page.md#end), ![c](c.png), [d](https://d.org)')
    resolved = {target: resolves(page, target) for target in links(page)}
    assert resolved == {'#the-top': True, 'page.md#end': False, 'c.png': False}


def test_readme_links_to_every_manual_page() -> None:
    linked = {ROOT / target.partition('#')[0] for target in links(README)}
    assert [name_of(page) for page in MANUAL if page not in linked] == []


def test_manual_pages_referenced_in_source_exist() -> None:
    places = [ROOT / 'CHANGELOG.rst']
    for folder in ('swarm_consensus', 'msg', 'srv', 'action', 'config', 'launch', 'bench'):
        places += [each for each in (ROOT / folder).rglob('*') if each.suffix not in {'', '.pyc'}]
    wrong = [
        f'{name_of(place)}: {target}'
        for place in places
        for target in re.findall(r'\bdocs/[\w-]+\.md(?:#[\w-]+)?', place.read_text(errors='ignore'))
        if not resolves(README, target)
    ]
    assert wrong == []


def named_files(page: Path) -> list[str]:
    folders = '|'.join(('bench', 'config', 'launch', 'swarm_consensus', 'test', 'worlds'))
    named = [each for each in spans(page) if re.fullmatch(rf'(?:{folders})/[\w./-]+', each)]
    # Interface names, store keys and hash prefixes also look like paths.
    return [each for each in named if not re.match(r'swarm_consensus/(?!\w+/.*\.py$)', each)]


@pytest.mark.parametrize('name', cases(named_files))
def test_file_named_in_the_manual_exists(name: str) -> None:
    assert (ROOT / name).exists()


def words_of_the_source() -> set[str]:
    found: set[str] = set()
    for folder in ('swarm_consensus', 'msg', 'srv', 'action', 'config', 'launch', 'models'):
        for path in (ROOT / folder).rglob('*'):
            if path.suffix in {'.py', '.msg', '.srv', '.action', '.yaml', '.js', '.sdf'}:
                found |= set(re.findall(r'\w+', path.read_text()))
    return found


def test_identifiers_in_the_manual_exist_in_the_source(pytestconfig: pytest.Config) -> None:
    """Parameter, field and counter names in the manual exist in the source."""
    known = words_of_the_source() | NAMES_OF_OTHERS | MADE_UP | benches()
    # Some parameter names are composed of a prefix and a field.
    known |= {each.name for section in sections().values() for each in section.parameters}
    markers = {line.partition(':')[0] for line in pytestconfig.getini('markers')}
    helpers = helpers_of_tests() | markers
    wrong = {
        f'{name_of(page)}: {word}'
        for page in PAGES
        for span in spans(page)
        for word in re.findall(r'(?<![\w/.-])[a-z]+(?:_[a-z]+)+(?![\w/.-])', span)
        if word not in known and not (page.name == 'development.md' and word in helpers)
    }
    assert wrong == set()


def python_examples(page: Path) -> list[str]:
    # The export needs PyTorch, so test_hub_models.py runs it.
    return [text for text in examples(page, 'python') if not text.startswith('# export_model.py')]


def check_python(text: str) -> None:
    """Check that an example compiles, and that its imports and client methods exist."""
    compile(text, 'example', 'exec', ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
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


@pytest.mark.parametrize('text', cases(python_examples))
def test_python_example_compiles_and_calls_existing_methods(text: str) -> None:
    check_python(text)


@pytest.mark.parametrize(
    ('text', 'error'),
    [
        ("await swarm.decide('sign'", SyntaxError),
        ('from swarm_consensus.client import Swarm', ImportError),
        ("await swarm.tasks.create('fetch')", AttributeError),
        ("await swarm.decide('sign', patience=1.0)", TypeError),
    ],
)
def test_wrong_python_example_is_rejected(text: str, error: type[Exception]) -> None:
    with pytest.raises(error):
        check_python(text)


def module_names(text: str) -> set[str]:
    """Return the dotted names in a text that refer to modules of this package."""
    named = re.findall(r'\bswarm_consensus\.([a-z]\w*(?:\.\w+)*)', text)
    for imported in re.findall(r'\bfrom swarm_consensus import ([\w, ]+)', text):
        named += [name.split()[0] for name in imported.split(',')]
    return set(named)


def private_names(text: str) -> set[str]:
    return {name for name in module_names(text) if not PUBLIC.fullmatch(name)}


def test_only_upgrade_guide_and_references_name_formats_and_releases() -> None:
    assert [
        f'{name_of(page)}: {found}'
        for page in [README, *MANUAL]  # A model card names the release that trained the model.
        if page.name not in PAGES_WITH_FORMATS
        for found in FORMAT_OR_RELEASE.findall(prose(page))
    ] == []


def test_examples_import_only_public_modules() -> None:
    used = {
        name_of(path): private_names(path.read_text()) for path in USER_PAGES + EXAMPLE_PROGRAMS
    }
    assert {path: names for path, names in used.items() if names} == {}


@pytest.mark.parametrize(
    'line',
    [
        'from swarm_consensus.core.settings.schema import sections',
        'from swarm_consensus.client.robot_client import RobotClient',
        'from swarm_consensus import client, features',
        "activities: ['swarm_consensus.features.fleet.missions.node:drive']",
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


def yaml_examples(page: Path) -> list[str]:
    return examples(page, 'yaml')


def check_yaml(text: str, folder: Path) -> None:
    """Check that an example is a valid swarm.yaml or a valid fragment of one."""
    given = yaml.safe_load(text)
    if isinstance(given, list):
        check_examples(given, text, folder)
        return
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
                (folder / entry[key]).parent.mkdir(exist_ok=True)
                (folder / entry[key]).write_text('stop\nyield\ngo\n')
    if 'keys' in given and not (folder / given['keys']['folder']).exists():
        names = [f'robot_{number + 1}' for number in range(given.get('robots', 7))]
        keys = deal(given.get('swarm', 'team'), names, 1)
        write_keys(folder / given['keys']['folder'], keys)
    assert parse_swarm(text, folder / 'swarm.yaml').robots


@pytest.mark.parametrize('text', cases(yaml_examples))
def test_yaml_example_is_valid(text: str, tmp_path: Path) -> None:
    check_yaml(text, tmp_path)


def test_wrong_yaml_example_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(SwarmFileError, match='tasks_ageing'):
        check_yaml('consensus: {tasks_ageing: 2 min}\n', tmp_path)


def test_extraction_that_finds_nothing_is_an_error() -> None:
    with pytest.raises(LookupError):
        cases(lambda page: examples(page, 'fortran'))
