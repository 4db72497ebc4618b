"""Tests of the generated default swarm.yaml and parameter tables."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from pathlib import Path
import re

import pytest

from swarm_consensus.core.settings.names.topics import NAMES
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.reference.default_yaml import default_yaml
from swarm_consensus.core.settings.reference.parameter_tables import (
    BEGIN,
    END,
    manual_tables,
    parameter_tables,
    replace_tables,
)
from swarm_consensus.core.settings.schema import ROBOTS, SUBJECT, SWARM, sections
from swarm_consensus.core.settings.swarm_file import load_swarm, parse_swarm
from swarm_consensus.core.settings.value_check import check_value
from swarm_consensus.features.admin.stations.station_settings import STATION_PARAMETERS
from swarm_consensus.inference.manifest import INFERENCE_NODE
from swarm_consensus.views.settings import VIEW_PARAMETERS

SECTIONS = sections().values()
CONSENSUS, INFERENCE, JUDGE = (sections()[key] for key in ('consensus', 'inference', 'judges'))
MEASUREMENTS = sections()['measurements']


def test_every_file_in_config_directory_is_valid(repository: Path) -> None:
    files = sorted((repository / 'config').glob('*.yaml'))
    assert files
    for file in files:
        assert load_swarm(file).robots


def test_default_file_shows_every_key_with_its_default(tmp_path: Path) -> None:
    """With all keys uncommented, the default file yields exactly the defaults."""
    (tmp_path / 'm.onnx').touch()
    text = re.sub(r'^( *)#(?=[\w-])', r'\1', default_yaml(), flags=re.MULTILINE)
    # A detector's topic needs a subject with `detect`, which has other defaults.
    text, sections = re.subn(r'^detections:\n([- ].*\n)+', '', text, flags=re.MULTILINE)
    assert sections == 1
    others, judge = text.split('\njudges:\n')
    # A robot has one model per subject, and each answer must stay valid until the next.
    judged = {'subject': 'sign/2', 'question': 'Which?', 'endpoint': 'http://127.0.0.1'}
    for name, setting in judged.items():
        judge = judge.replace(f'  {name}: ""', f'  {name}: {setting}', 1)
    text = f'{others}\njudges:\n' + judge.replace('  period: 10.0', '  period: 0.5', 1)
    text = text.replace('  subject: ""', '  subject: sign').replace(
        '  model: ""', '  model: m.onnx'
    )
    text = text.replace('  labels: []', '  labels: [stop, yield, go]')
    # A topic measures a subject of numbers, and needs a deviation.
    others, measurement = text.split('\nmeasurements:\n')
    measured = {'subject': 'level', 'topic': 'range', 'fields': ['range'], 'deviation': [0.5]}
    for name, setting in measured.items():
        measurement = re.sub(rf'  {name}: .*', f'  {name}: {setting}', measurement, count=1)
    text = f'{others}\nmeasurements:\n{measurement}'
    text = text.replace('\nsubjects:\n', '\nsubjects:\n  level: {numbers: [x], tolerance: 1}\n')
    # The keys of a rule depend on its subject, and turn on other nodes.
    text, sections = re.subn(r'^rules:\n( .*\n)+', '', text, flags=re.MULTILINE)
    assert sections == 1
    # Members and roles are valid only with keys.
    text, sections = re.subn(r'^(members|roles):\n( .*\n)+', '', text, flags=re.MULTILINE)
    assert sections == 2
    swarm = parse_swarm(text, tmp_path / 'swarm.yaml')
    robot = swarm.robots[0]
    assert dict(robot.consensus) == {p.name: p.default for p in CONSENSUS.writable()}
    given = {
        'subject': 'sign',
        'model': str(tmp_path / 'm.onnx'),
        'labels': ['stop', 'yield', 'go'],
    }
    assert dict(robot.inference[0].parameters) == {
        p.name: given.get(p.name, p.default)
        for p in INFERENCE.writable()
        if p.name != 'labels_file'  # read into `labels`
    }
    resolved = ('labels_file', 'detect', 'same_place', 'image_zone', 'select')
    assert swarm.subjects['sign'] == {
        p.name: given.get(p.name, p.default) for p in SUBJECT.parameters if p.name not in resolved
    }
    judged |= {'model': 'm.onnx', 'period': 0.5}
    assert dict(robot.judges[0].parameters) == {
        p.name: judged.get(p.name, p.default) for p in JUDGE.writable()
    }
    assert dict(robot.measurements[0].parameters) == {
        p.name: measured.get(p.name, p.default) for p in MEASUREMENTS.writable()
    }
    assert swarm.network == NetworkSettings()


def test_every_default_passes_validation() -> None:
    for section in SECTIONS:
        for parameter in section.parameters:
            if not parameter.required:
                assert check_value(parameter, parameter.default) == parameter.default


def test_every_description_is_a_sentence() -> None:
    for section in SECTIONS:
        for parameter in section.parameters:
            assert parameter.description.endswith('.'), parameter.name
            assert parameter.description[0].isupper() or parameter.description[0] in '`', parameter


def test_parameter_names_are_unique_per_section() -> None:
    for section in SECTIONS:
        names = [parameter.name for parameter in section.parameters]
        assert len(names) == len(set(names)), section.where


def test_tables_name_every_parameter() -> None:
    tables = parameter_tables()
    for section in SECTIONS:
        for parameter in section.parameters:
            assert f'| `{parameter.name}` |' in tables


def rows_by_title(markdown: str) -> dict[str, list[tuple[str, str]]]:
    """Return the name and the meaning of each row, by the title of its table."""
    tables = [table.partition('\n') for table in markdown.split('#### ')[1:]]
    row = re.compile(r'^\| `([^`]+)` \|.* \| (.+) \|$', re.MULTILINE)
    assert len({title for title, _, _ in tables}) == len(tables)
    return {title: row.findall(text) for title, _, text in tables}


def test_manual_has_one_row_for_each_key_and_none_that_launch_files_set() -> None:
    rows = [row for table in rows_by_title(manual_tables()).values() for row in table]
    outside_the_file = (*VIEW_PARAMETERS, *STATION_PARAMETERS)
    keys = [SWARM, ROBOTS, *outside_the_file, *(p for s in SECTIONS for p in s.writable())]
    assert Counter(name.rpartition('.')[2] for name, _ in rows) == Counter(p.name for p in keys)


@pytest.mark.parametrize('tables', [manual_tables, parameter_tables])
def test_no_row_stands_twice(tables: Callable[[], str]) -> None:
    meanings = Counter(text for table in rows_by_title(tables()).values() for _, text in table)
    repeated = [text for text, count in meanings.items() if count > 1]
    assert [text for text in repeated if not re.fullmatch(r'See `\S+`\.', text)] == []


def test_main_keys_come_first_and_fit_on_one_screen() -> None:
    title, rows = next(iter(rows_by_title(manual_tables()).items()))
    names = [name for name, _ in rows]
    assert title == 'Main keys' and len(names) <= 27
    job = ['inference.topic', 'inference.model', 'subjects.<name>.detect']
    job += ['subjects.<name>.confidence', 'robots', 'keys.folder']
    assert [name for name in names if name in job] == job
    printed = [name for table in rows_by_title(parameter_tables()).values() for name, _ in table]
    assert printed[: len(names)] == [name.rpartition('.')[2] for name in names]


def test_protocol_constants_and_parameters_of_launch_files_come_last() -> None:
    tables = rows_by_title(parameter_tables())
    titles = list(tables)
    constants = list(rows_by_title(manual_tables()))[-1]
    assert constants.startswith('Protocol constants') and 'sync_period' in dict(tables[constants])
    launched = titles[titles.index(constants) + 1 :]
    assert all(title.startswith('Set by the launch files') for title in launched)
    assert sum(len(tables[title]) for title in launched) == sum(len(s.owned) for s in SECTIONS)


def test_every_name_in_the_ros_graph_is_documented(repository: Path) -> None:
    text = (repository / 'docs' / 'interfaces.md').read_text()
    named = re.findall(r'^\| `([^`]+)` \| `(\w+/(?:msg|srv|action)/\w+)`', text, re.MULTILINE)
    assert dict(named) == {name.name.replace('~', INFERENCE_NODE): name.type for name in NAMES}


def test_tables_replace_only_what_is_between_the_markers() -> None:
    text = f'before\n{BEGIN}\nstale tables\n{END}\nafter\n'
    once = replace_tables(text)
    assert once.startswith(f'before\n{BEGIN}\n')
    assert once.endswith(f'{END}\nafter\n')
    assert 'stale tables' not in once
    assert replace_tables(once) == once
    with pytest.raises(ValueError, match='once each'):
        replace_tables('nothing')
