"""No program reads a sentence: texts that choose a branch are entries of core/base/reasons.py."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from functools import cache
from pathlib import Path
import re

import pytest

from swarm_consensus.core.base import reasons
from swarm_consensus.views.detectors import DetectorState

SOURCE = Path(reasons.__file__).parents[2]
TABLE = 'core/base/reasons.py'
ENTRIES = {
    name: text for name, text in vars(reasons).items() if name.isupper() and isinstance(text, str)
}
MATCHING = frozenset(
    'startswith endswith removeprefix removesuffix partition rpartition split find'.split()
    + 'compile search match fullmatch'.split()
)
WORDS = re.compile(r'[A-Za-z]{2} [a-z]+')
ALLOWED = {
    # Messages of libraries that have no error code.
    'core/radio/link/zenoh/causes.py': {
        'not valid for name',
        'Expired|certificate expired|not valid yet',
        'invalid peer certificate',
    },
    'core/ros/context.py': {'initialize logging'},
    'core/ros/executor.py': {'parse params file'},
    'core/settings/yaml_tree.py': {'expected a single document', 'while scanning an alias'},
    # A user's program cannot import the table; a test below holds the two together.
    'examples/adapt_model.py': {'are needed'},
    # Names, not sentences: a setting, a mission's result, a unit and a diagnostic status.
    'cli/init.py': {'labels', '.labels'},
    'examples/warehouse.py': {'handed over'},
    'operations/setup/unit.py': {'all robots'},
    'views/robot_reports.py': {'inference of '},
}


@cache
def sources() -> dict[str, str]:
    return {str(path.relative_to(SOURCE)): path.read_text() for path in SOURCE.rglob('*.py')}


def matched_literals(source: str) -> Iterator[str]:
    """Yield the literals that a module looks for in a `reason`, and those of several words."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Compare):
            operands = [node.left, *node.comparators]
        elif isinstance(node, ast.Call) and getattr(node.func, 'attr', '') in MATCHING:
            operands = [node.func.value, *node.args[:1]]
        else:
            continue
        is_reason = any(getattr(x, 'attr', getattr(x, 'id', '')) == 'reason' for x in operands)
        # The object of `'a b c'.split()` is not looked for.
        for operand in operands[isinstance(node, ast.Call) :]:
            for each in getattr(operand, 'elts', [operand]):
                text = each.value if isinstance(each, ast.Constant) else None
                if isinstance(text, str) and re.search(r'\w' if is_reason else WORDS, text):
                    yield text


def test_no_module_matches_a_literal_sentence() -> None:
    found = [
        f'{file}: {text!r}'
        for file, source in sources().items()
        for text in matched_literals(source)
        if text not in ALLOWED.get(file, ())
    ]
    assert not found, f'add an entry to {TABLE}, and use it on both sides: {found}'


@pytest.mark.parametrize(
    'line',
    [
        "'busy' in answer.reason",
        "reason.startswith(('busy', ':'))",
        "text == 'at rest'",
        "'try again' not in str(error)",
        "re.search('is used by (.*)', message)",
    ],
)
def test_check_detects_a_literal_match(line: str) -> None:
    assert list(matched_literals(line))


def test_example_looks_for_a_part_of_its_entry() -> None:
    (part,) = matched_literals(sources()['examples/adapt_model.py'])
    assert part in reasons.TOO_FEW_CONTRIBUTIONS


def test_page_compares_only_with_entries_and_states() -> None:
    compared = re.compile(
        r"(?:[!=]== |case |(?:includes|startsWith|endsWith)\()'([^']*\w \w[^']*)'"
    )
    found = {text for path in SOURCE.rglob('*.js') for text in compared.findall(path.read_text())}
    assert found <= {*ENTRIES.values(), *(state.value for state in DetectorState)}


def test_every_entry_has_a_producer_that_gives_exactly_its_fields() -> None:
    produced = set()
    for file, source in sources().items():
        if 'core.base.reasons' not in source:
            continue
        nodes = list(ast.walk(ast.parse(source)))
        calls = [node for node in nodes if isinstance(node, ast.Call)]
        readers = ('match_reason', 'quoted_reason')
        read = {call.args[0] for call in calls if getattr(call.func, 'id', '') in readers}
        read |= {x for node in nodes if isinstance(node, ast.Compare) for x in node.comparators}
        names = {node.id for node in nodes if isinstance(node, ast.Name) and node not in read}
        produced |= {name for name in names & ENTRIES.keys() if '{' not in ENTRIES[name]}
        for call in calls:
            if getattr(call.func, 'attr', '') == 'format':
                given = {keyword.arg for keyword in call.keywords}
                used = {getattr(node, 'id', '') for node in ast.walk(call.func)}
                for name in used & ENTRIES.keys():
                    fields = set(re.findall(r'(?<!\{)\{(\w+)', ENTRIES[name]))
                    assert given == fields or None in given, f'{file}: {name}'
                    produced.add(name)
    assert produced == ENTRIES.keys()
