"""Validates the definition of a schedule, and computes its occurrences."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta, tzinfo
from functools import lru_cache
import re
from zoneinfo import ZoneInfo

from swarm_consensus.core.settings.problems import did_you_mean
from swarm_consensus.core.settings.scalars import read_value
from swarm_consensus.core.settings.yaml_tree import Text, YamlList
from swarm_consensus.features.missions.engine.payload import pack, unpack
from swarm_consensus.features.schedules.entry import ScheduleSettings
from swarm_consensus.features.schedules.protocol import table
from swarm_consensus.features.site.settings import SiteSettings
from swarm_consensus.features.tasks.client.places import task_place
from swarm_consensus.features.tasks.protocol.allocation.values import Task
from swarm_consensus.features.tasks.protocol.itinerary import AddTaskWithPlaces
from swarm_consensus.features.tasks.protocol.operations import AddTask

INPUT_BYTES_MAX = 4096
TEXT_CHARACTERS_MAX = 128


def settings_from_json(text: str) -> ScheduleSettings:
    """Read a definition by the rules of swarm.yaml; raise ValueError if it is invalid."""
    given, known = unpack(text.encode(), 'the definition'), ScheduleSettings.parameters()
    if not isinstance(given, dict):
        raise ValueError('the definition must be a JSON object')
    # Refuses huge input, and surrogates, which no ROS response could quote.
    pack(given, 'the definition')
    values, parameters = {}, {each.name: each for each in known}
    for key, each in given.items():
        if key not in parameters:
            raise ValueError(f'{key}: unknown key{did_you_mean(key, parameters)}')
        listed = each if isinstance(each, list) else [each]
        if not all(isinstance(x, str | int | float) for x in listed):
            raise ValueError(f'{key} must be a text or a number')
        items = tuple(Text(str(x), False, False, 0) for x in listed)
        tree = YamlList(items, 0) if listed is each else items[0]
        values[key] = read_value(parameters[key], tree, key)
    return ScheduleSettings.from_values(values)


def spec_of(name: str, given: ScheduleSettings, site: SiteSettings) -> table.ScheduleSpec:
    """Return the schedule for the log; raise ValueError if it is invalid."""
    try:
        if not re.fullmatch(rf'[^/@]{{1,{table.NAME_CHARACTERS_MAX}}}', name):
            raise ValueError(f'a name has 1 to {table.NAME_CHARACTERS_MAX} characters, no / or @')
        if bool(given.every) == bool(given.cron) or given.every % 1:
            raise ValueError('give either `every` in whole seconds, or `cron`')
        if given.every and given.time_zone != 'UTC':
            raise ValueError('`time_zone` needs `cron`')
        task_only = given.to or given.work or given.capabilities or given.priority
        if bool(given.mission) == bool(given.at) or (given.mission and task_only):
            raise ValueError('give either `mission`, or `at` and the other keys of a task')
        if max(map(len, (given.cron, given.time_zone, given.mission))) > TEXT_CHARACTERS_MAX:
            raise ValueError(f'cron, time_zone or mission is over {TEXT_CHARACTERS_MAX} characters')
        if '\0' in ''.join((name, given.mission, given.time_zone, *given.capabilities)):
            raise ValueError('a name contains a NUL, at which ROS would truncate it')
        if len(data := given.input.encode()) > INPUT_BYTES_MAX:
            raise ValueError(f'input has {len(data)} bytes, the maximum is {INPUT_BYTES_MAX}')
        task = _task(name, given, site) if given.at else None
        data = b'' if task else pack(unpack(data or b'null', 'input'), 'input')
        times = round(given.every * 1e3), given.cron, given.time_zone
        policies = table.OverlapPolicy[given.overlap.upper()], round(given.catch_up * 1e3)
        spec = table.ScheduleSpec(*times, *policies, given.mission, data, task)
        next_after(spec, 0)
        return spec
    except ValueError as error:
        raise ValueError(f'schedule "{name[:TEXT_CHARACTERS_MAX]}": {error}') from None


def _task(name: str, given: ScheduleSettings, site: SiteSettings) -> AddTaskWithPlaces:
    named = [[*map(float, x.split(','))] if ',' in x else x for x in (given.at, given.to) if x]
    places = tuple(task_place(each, site.named()) for each in named)
    task = Task(name, *places[0].position, given.work, capabilities=given.capabilities)
    return AddTaskWithPlaces(AddTask(task), places, given.input.encode(), given.priority)


def next_after(spec: table.ScheduleSpec, after_ms: int) -> int:
    """Return the first occurrence after a time; raise ValueError if this machine cannot."""
    if spec.every_ms:
        return (after_ms // spec.every_ms + 1) * spec.every_ms
    return _next_cron(spec.cron, spec.time_zone, after_ms // 1000) * 1000


@lru_cache(1024)
def _next_cron(cron: str, time_zone: str, after: int) -> int:
    # R and H are croniter's random fields, which would differ between leaders.
    if len(cron.split()) != 5 or re.search(r'(?i)\b[rh]\b', cron):
        raise ValueError(f'cron is "{cron}"; give five fields, such as "0 6 * * 1-5"')
    try:
        from croniter import croniter

        zone: tzinfo = UTC if time_zone == 'UTC' else ZoneInfo(time_zone)
    except ImportError:
        raise ValueError('`cron` needs croniter: pip install croniter') from None
    except (KeyError, ValueError, OSError):
        raise ValueError(f'unknown time zone "{time_zone}"; check it, or install tzdata') from None
    # croniter gets local times without a zone, as its versions differ on daylight saving time.
    # Around a change of the offset, their order differs from that in UTC.
    start = datetime.fromtimestamp(after, UTC)
    near = [(start + timedelta(x)).astimezone(zone).utcoffset() or timedelta() for x in (-1, 1)]
    hourly, found = cron.split()[1].startswith('*'), list[int]()
    try:
        times = croniter(cron, start.replace(tzinfo=None) + min(near))
        while True:
            local = times.get_next(datetime)
            first, second = (int(local.replace(tzinfo=zone, fold=x).timestamp()) for x in (0, 1))
            found += [x for x in (first, max(first, second * hourly)) if x > after]
            if found and (local - max(near)).replace(tzinfo=UTC).timestamp() >= min(found):
                return min(found)
    except ValueError as error:
        raise ValueError(f'cron "{cron}" is invalid or never occurs: {error}') from None
