"""The definitions of schedules, and their occurrences."""

from datetime import UTC, datetime
import json
import subprocess
import sys

import pytest

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.schedules.checks import SCHEMA
from swarm_consensus.features.fleet.schedules.cron import without_ranges
from swarm_consensus.features.fleet.schedules.definition import (
    next_after,
    settings_from_json,
    spec_of,
)
from swarm_consensus.features.fleet.site.settings import SiteSettings

SITE = SiteSettings(locations=('dock 1.0 2.0',))


def spec(**given):
    return spec_of('a', settings_from_json(json.dumps(given)), SITE)


@pytest.mark.parametrize(
    ('cron', 'after', 'expected'),
    [
        # Berlin skips 02:00 to 03:00 on March 29, and repeats it on October 25. Times are in UTC.
        ('0 6 * * *', '03-27 12:00', '03-28 05:00, 03-29 04:00, 03-30 04:00'),
        ('30 2 * * *', '03-27 12:00', '03-28 01:30, 03-29 01:30, 03-30 00:30'),
        ('30 2,3 * * *', '03-28 12:00', '03-29 01:30, 03-30 00:30'),
        ('*/30 * * * *', '03-29 00:00', '03-29 00:30, 03-29 01:00, 03-29 01:30, 03-29 02:00'),
        ('30 2 * * *', '10-23 12:00', '10-24 00:30, 10-25 00:30, 10-26 01:30'),
        ('30 2 * * *', '10-25 01:10', '10-26 01:30'),
        ('*/30 * * * *', '10-25 00:00', '10-25 00:30, 10-25 01:00, 10-25 01:30, 10-25 02:00'),
        ('0 6 * * mon-fri', '01-09 12:00', '01-12 05:00'),
    ],
)
def test_cron_follows_daylight_saving_time(cron, after, expected):
    schedule = spec(cron=cron, time_zone='Europe/Berlin', mission='m')
    time_ms = int(datetime.fromisoformat(f'2026-{after}Z').timestamp() * 1000)
    for each in expected.split(', '):
        time_ms = next_after(schedule, time_ms)
        assert f'{datetime.fromtimestamp(time_ms / 1000, UTC):%m-%d %H:%M}' == each


def test_a_transport_has_its_places_and_settings():
    task = spec(every='1 h', at='dock', to='3, 4', priority=2, capabilities=['lift']).task
    assert [each.title for each in task.places] == ['dock', '(3.0, 4.0)']
    assert (task.priority, task.add.task.capabilities) == (2, ('lift',))


@pytest.mark.parametrize(
    ('given', 'problem'),
    [
        ({'mission': 'm'}, 'either `every`'),
        ({'every': 1.5, 'mission': 'm'}, 'whole seconds'),
        ({'every': 5, 'cron': '* * * * *', 'mission': 'm'}, 'either `every`'),
        ({'every': 5, 'time_zone': 'Asia/Tokyo', 'mission': 'm'}, 'needs `cron`'),
        ({'every': 5}, 'either `mission`'),
        ({'every': 5, 'mission': 'm', 'priority': 1}, 'either `mission`'),
        ({'evry': 5}, 'did you mean "every"'),
        ({'\ud800': 5}, 'cannot be written'),
        ({'every': 5, 'mission': 'a\0b'}, 'NUL'),
        ({'every': 5, 'at': '1, 2', 'capabilities': ['a\0b']}, 'NUL'),
        ({'every': None}, 'text or a number'),
        ({'every': [5]}, 'must be'),
        ({'overlap': 'never'}, 'buffer_one'),
        ({'every': 5, 'at': 'dok'}, 'did you mean "dock"'),
        ({'every': 5, 'at': '1, nan'}, 'numbers'),
        ({'every': 5, 'mission': 'm', 'input': '{'}, 'no JSON'),
        ({'every': 5, 'mission': 'm', 'input': '1' * 5000}, 'maximum'),
        ({'cron': '* * * * * *', 'mission': 'm'}, 'five fields'),
        ({'cron': 'R * * * *', 'mission': 'm'}, 'five fields'),
        ({'cron': '61 * * * *', 'mission': 'm'}, 'invalid'),
        ({'cron': '0 0 31 2 *', 'mission': 'm'}, 'never occurs'),
        ({'cron': '* * * * *', 'time_zone': 'Europe', 'mission': 'm'}, 'unknown time zone'),
    ],
)
def test_invalid_definitions_are_explained(given, problem):
    with pytest.raises(ValueError, match=problem):
        spec(**given)


@pytest.mark.slow
def test_a_swarm_without_schedules_loads_neither_their_runtime_nor_cron():
    code = """if True:
        import sys
        from swarm_consensus.core.settings.swarm_file import parse_swarm
        from swarm_consensus.simulation.in_process import InProcessSwarm
        from swarm_consensus.simulation.robot_settings import settings_of
        InProcessSwarm(settings_of(parse_swarm('{swarm: a, robots: 2}', 'a'))).run(5)
        for name in ('croniter', 'schedules.runtime', 'schedules.definition'):
            assert not [x for x in sys.modules if x.endswith(name)], name
    """
    subprocess.run([sys.executable, '-c', code], check=True)


@pytest.mark.parametrize(
    ('given', 'meant'),
    [
        ('0 6-6 * * 1-1', '0 6 * * 1'),
        ('59/5 06-6/2 3-3,9 JAN-1 *', '59 6 3,9 1 *'),
        ('0 6 * * 7-7', '0 6 * * 0'),
        ('0 6 * * 7-sun', '0 6 * * 0'),
        ('0  6-8 * * 5-7', '0  6-8 * * 5-7'),
        ('@Daily', '0 0 * * *'),
    ],
)
def test_cron_is_stored_without_macros_and_ranges_of_one_value(given, meant):
    assert spec(cron=given, mission='m').cron == meant


def test_stored_range_of_one_value_occurs_once():
    stored = replace(spec(cron='@weekly', mission='m'), cron='0 6-6 * * 1-1')
    first_ms = next_after(stored, 0)
    assert next_after(stored, first_ms) - first_ms == 7 * 86_400_000


def test_croniter_gets_no_ranges():
    assert without_ranges('40/10 22-2 L nov-jan fri-7') == '40,50 22,23,0,1,2 L 11,12,1 5,6,0'


@pytest.mark.parametrize('zone', ['Europe/Berlin', 'UTC'])
def test_time_zone_may_have_any_case(zone):
    assert spec(cron='@daily', time_zone=zone.lower(), mission='m').time_zone == zone


def file_with(lines):
    return parse_swarm(
        f'swarm: a\nrobots: 1\nschedules:\n  x:\n    at: 1, 2\n    {lines}', 'a.yaml'
    )


@pytest.mark.parametrize(
    ('lines', 'warning'),
    [
        ("cron: '*/90 * * * *'", '/90 exceeds the 60 values of the minute'),
        ("cron: '*/30 * * * *'\n    time_zone: localtime", 'whichever robot leads'),
    ],
)
def test_surprising_schedule_gets_a_warning(lines, warning):
    (found,) = SCHEMA.warnings(file_with(lines))
    assert warning in found


@pytest.mark.parametrize('cron', ['*/5 * * * *', '* * * * *', '@daily'])
def test_unquoted_cron_is_explained(cron):
    with pytest.raises(SwarmFileError, match=f'begins with [{cron[0]}] needs quotes'):
        file_with(f'cron: {cron}')
