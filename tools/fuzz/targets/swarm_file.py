"""swarm.yaml: the validation that `swarm up` runs accepts a file, or raises `SwarmFileError`."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from random import Random
import re

from fuzz.sandbox import FOLDER
from swarm_consensus.cli._support.validation import require_valid
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.parameter_file import parameter_yaml
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.schema import NamedSection, NodeList, Section, sections
from swarm_consensus.core.settings.swarm_file import load_swarm

_CONFIG = Path(__file__).resolve().parents[3] / 'config'
(FOLDER / 'labels.txt').write_text('go\nstop\n')
(FOLDER / 'model.onnx').touch()

_VALUE = re.compile(rb'(?:(?<=: )|(?<=\[)|(?<=, ))[^\n,:{}\[\]]+(?=[\n,}\]])')
_HARD_VALUES = (
    *('0', '1', '-1', '2', '0.5', '1e-9', '1e-999', '1e308', '1e999', '.nan', '.inf', '9' * 30),
    *('9' * 5_000, '0x10', '1_0', '\u00b2', '1 ms', '1e308 h', '0 Hz', '1e308 GB', '50 %', 'true'),
    *('""', '~', '[]', '{}', '[a, a]', '[1, 2]', '[[0]]', 'a', 'a/b', '/a', '.', 'x' * 300),
    *('"\\0"', '"a\\0"', '"~\\0"', '"\\ud800"', '"\\U0010ffff"', '"\\n"', '"${HOME}"', '~a/b'),
    *('package://a/b', 'a.b:c', 'std_msgs/msg/String', 'labels.txt', 'model.onnx', '!!binary a'),
)
_PARAMETERS = [(section, each) for section in sections().values() for each in section.writable()]
_SMALLEST = 'swarm: s\nrobots: 2\nsubjects:\n  sign: {labels: [go, stop]}\n'
_OTHERS = (
    'swarm: s\nrobots: [a, {name: b, namespace: /x, consensus: &c {weight: 2}}, '
    '{name: c, consensus: {<<: *c}}]\nsubjects: {}\n',
    'swarm: s\nrobots: [a]\nsubjects:\n  sign: {labels_file: labels.txt}\n'
    'inference:\n- {subject: sign, model: model.onnx}\n',
    'swarm: s\nrobots: 4\nsubjects:\n  sign: {level: agreed, fusion: "my.rules:first"}\n',
    _SMALLEST + 'topics:\n  decision: {name: verdict, depth: 5}\n  belief: opinion\n',
)


def seeds() -> Iterator[bytes]:
    """Yield the example files, and a small file for each section."""
    for text in (_SMALLEST, *_OTHERS):
        yield text.encode()
    for name in ('three_robots', 'search', 'hardware'):
        yield re.sub(r' *#.*', '', (_CONFIG / f'{name}.yaml').read_text()).encode()
    for section in sections().values():
        required = {each.name: 'model.onnx' for each in section.writable() if each.required}
        yield f'{_SMALLEST}{_section(section, required)}'.encode()


def _section(section: Section, values: dict[str, str]) -> str:
    body = '{' + ', '.join(f'{name}: {value}' for name, value in values.items()) + '}'
    if isinstance(section, NodeList):
        body = f'[{body}]'
    elif isinstance(section, NamedSection):
        body = f'{{decision: {body}}}'
    # The first file has `subjects` already.
    return f'  more: {body[11:-1]}\n' if section.key == 'subjects' else f'{section.key}: {body}\n'


def mutate(data: bytes, random: Random, mutate_bytes: Callable[[bytes], bytes]) -> bytes:
    """Replace a value, or set one more parameter."""
    values = list(_VALUE.finditer(data))
    if values and random.random() < 0.4:
        old = random.choice(values)
        new = (
            mutate_bytes(old[0]) if random.random() < 0.4 else random.choice(_HARD_VALUES).encode()
        )
        return data[: old.start()] + new + data[old.end() :]
    section, parameter = random.choice(_PARAMETERS)
    fitting = (parameter.default, parameter.minimum, parameter.maximum, *parameter.choices)
    value = random.choice(random.choice((_HARD_VALUES, fitting)))
    value = str(list(value) if isinstance(value, tuple) else value)
    if mapping := re.search(rf'(?m)^{section.key}: \[?(\{{\w+: )?\{{'.encode(), data):
        at = mapping.end()
        return data[:at] + f'{parameter.name}: {value}, '.encode() + data[at:]
    return data + _section(section, {parameter.name: value}).encode()


def run(data: bytes) -> None:
    """Load a file, and validate the nodes of its last robot."""
    file = FOLDER / 'swarm.yaml'
    file.write_bytes(data)
    with suppress(SwarmFileError):
        swarm = load_swarm(file)
        specs = compose(swarm, swarm.robots[-1].name)
        require_valid(swarm, specs)
        for spec in specs:
            parameter_yaml(spec.full_name, spec.parameters).encode()
