"""Validates the definition of a schedule, and computes its occurrences."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta, tzinfo
from functools import lru_cache
import re
from zoneinfo import ZoneInfo

from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.ros.processes.installation import install_command
from swarm_consensus.core.settings.problems import did_you_mean
from swarm_consensus.core.settings.scalars import read_value
from swarm_consensus.core.settings.yaml_tree import Text, YamlList
from swarm_consensus.features.fleet.missions.engine.payload import pack, unpack
from swarm_consensus.features.fleet.schedules.cron import normalized, without_ranges, zone_name
from swarm_consensus.features.fleet.schedules.entry import ScheduleSettings
from swarm_consensus.features.fleet.schedules.protocol import table
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.client.places import task_place
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask

INPUT_BYTES_MAX = 4096
TEXT_CHARACTERS_MAX = 128


def settings_from_json(text: str) -> ScheduleSettings:
    """Read a definition by the rules of swarm.yaml; raise ValueError if it is invalid."""
    definition = unpack(text.encode(), 'the definition')
    if not isinstance(definition, dict):
        raise ValueError('the definition must be a JSON object')
    # Packing refuses huge input, and surrogates, which no ROS response could quote.
    pack(definition, 'the definition')
    parameters = {each.name: each for each in ScheduleSettings.parameters()}
    values = {}
    for key, content in definition.items():
        if key not in parameters:
            raise ValueError(f'{key}: unknown key{did_you_mean(key, parameters)}')
        values[key] = read_value(parameters[key], _as_yaml(key, content), key)
    return ScheduleSettings.from_values(values)


def _as_yaml(key: str, content: object) -> Text | YamlList:
    """Return a JSON value as if it had been read from swarm.yaml, without a line number."""
    if isinstance(content, list):
        return YamlList(tuple(_as_yaml_text(key, item) for item in content), line=0)
    return _as_yaml_text(key, content)


def _as_yaml_text(key: str, content: object) -> Text:
    if not isinstance(content, str | int | float):
        raise ValueError(f'{key} must be a text or a number')
    return Text(str(content), quoted=False, empty=False, line=0)


def spec_of(name: str, settings: ScheduleSettings, site: SiteSettings) -> table.ScheduleSpec:
    """Return the schedule for the log; raise ValueError if it is invalid."""
    try:
        _check_keys(name, settings)
        _check_texts(name, settings)
        spec = _spec(name, settings, site)
        # Computing an occurrence validates `cron` and `time_zone`.
        next_after(spec, 0)
    except ValueError as error:
        raise ValueError(f'schedule "{name[:TEXT_CHARACTERS_MAX]}": {error}') from None
    return spec


def _check_keys(name: str, settings: ScheduleSettings) -> None:
    """Raise ValueError unless a schedule has a valid name, one kind of times and one action."""
    if not re.fullmatch(rf'[^/@]{{1,{table.NAME_CHARACTERS_MAX}}}', name):
        raise ValueError(f'a name has 1 to {table.NAME_CHARACTERS_MAX} characters, no / or @')
    if bool(settings.every) == bool(settings.cron) or settings.every % 1 != 0:
        raise ValueError('give either `every` in whole seconds, or `cron`')
    if settings.every and settings.time_zone.upper() != 'UTC':
        raise ValueError('`time_zone` needs `cron`')
    has_task_keys = any((settings.to, settings.work, settings.capabilities, settings.priority))
    if bool(settings.mission) == bool(settings.at) or (settings.mission and has_task_keys):
        raise ValueError('give either `mission`, or `at` and the other keys of a task')


def _check_texts(name: str, settings: ScheduleSettings) -> None:
    """Raise ValueError unless the log and ROS can carry the texts of a schedule."""
    if max(map(len, (settings.cron, settings.time_zone, settings.mission))) > TEXT_CHARACTERS_MAX:
        raise ValueError(f'cron, time_zone or mission is over {TEXT_CHARACTERS_MAX} characters')
    if '\0' in ''.join((name, settings.mission, settings.time_zone, *settings.capabilities)):
        raise ValueError('a name contains a NUL, at which ROS would truncate it')
    input_bytes = len(settings.input.encode())
    if input_bytes > INPUT_BYTES_MAX:
        raise ValueError(f'input has {input_bytes} bytes, the maximum is {INPUT_BYTES_MAX}')


def _spec(name: str, settings: ScheduleSettings, site: SiteSettings) -> table.ScheduleSpec:
    task = None
    mission_input = b''
    if settings.at:
        task = _task(name, settings, site)
    else:
        mission_input = pack(unpack(settings.input.encode() or b'null', 'input'), 'input')
    return table.ScheduleSpec(
        every_ms=round(settings.every * MS_PER_S),
        cron=normalized(settings.cron),
        time_zone=zone_name(settings.time_zone),
        overlap=table.OverlapPolicy[settings.overlap.upper()],
        catch_up_ms=round(settings.catch_up * MS_PER_S),
        mission=settings.mission,
        input=mission_input,
        task=task,
    )


def _task(name: str, settings: ScheduleSettings, site: SiteSettings) -> AddTaskWithPlaces:
    parsed = [_parse_place(text) for text in (settings.at, settings.to) if text]
    places = tuple(task_place(each, site.named()) for each in parsed)
    task = Task(name, *places[0].position, work=settings.work, capabilities=settings.capabilities)
    return AddTaskWithPlaces(AddTask(task), places, settings.input.encode(), settings.priority)


def _parse_place(text: str) -> list[float] | str:
    """Return the coordinates in `x, y`, or else the text as the name of a location."""
    return [float(each) for each in text.split(',')] if ',' in text else text


def next_after(spec: table.ScheduleSpec, after_ms: int) -> int:
    """Return the first occurrence after a time; raise ValueError if this machine cannot."""
    if spec.every_ms:
        return (after_ms // spec.every_ms + 1) * spec.every_ms
    return _next_cron(spec.cron, spec.time_zone, after_ms // MS_PER_S) * MS_PER_S


@lru_cache(1024)
def _next_cron(cron: str, time_zone: str, after_s: int) -> int:
    """Return the first occurrence after a time; both are in seconds since 1970."""
    fields = cron.split()
    # R and H are croniter's random fields, which would differ between leaders.
    if len(fields) != 5 or re.search(r'(?i)\b[rh]\b', cron):
        raise ValueError(f'cron is "{cron}"; give five fields, such as "0 6 * * 1-5", or @daily')
    try:
        from croniter import croniter

        zone: tzinfo = UTC if time_zone == 'UTC' else ZoneInfo(time_zone)
    except ImportError:
        raise ValueError(f'`cron` needs croniter: {install_command("croniter")}') from None
    except (KeyError, ValueError, OSError):
        raise ValueError(f'unknown time zone "{time_zone}"; check it, or install tzdata') from None
    _, hour_field, *_ = fields
    is_hourly = hour_field.startswith('*')

    # croniter gets local times without a zone, as its versions differ on daylight saving time.
    # Around a change of the offset, the order of local times differs from that in UTC. So the loop
    # begins at the smallest offset, and ends when not even the largest gives an earlier time.
    start = datetime.fromtimestamp(after_s, UTC)
    offsets = [_utc_offset(start + timedelta(days=days), zone) for days in (-1, 1)]
    found_s: list[int] = []
    try:
        local_times = croniter(without_ranges(cron), start.replace(tzinfo=None) + min(offsets))
        while True:
            local = local_times.get_next(datetime)
            found_s += [each for each in _instants_s(local, zone, is_hourly) if each > after_s]
            earliest_left_s = (local - max(offsets)).replace(tzinfo=UTC).timestamp()
            if found_s and earliest_left_s >= min(found_s):
                return min(found_s)
    except ValueError as error:
        raise ValueError(f'cron "{cron}" is invalid or never occurs: {error}') from None


def _utc_offset(moment: datetime, zone: tzinfo) -> timedelta:
    return moment.astimezone(zone).utcoffset() or timedelta()


def _instants_s(local: datetime, zone: tzinfo, is_hourly: bool) -> list[int]:
    """
    Return when a local time occurs, in seconds since 1970.

    When the clocks go back, a local time occurs twice, and only an hourly schedule uses both. A
    local time that the clocks skip occurs once, with the offset from before the change.
    """
    first_s = int(local.replace(tzinfo=zone, fold=0).timestamp())
    repeated_s = int(local.replace(tzinfo=zone, fold=1).timestamp())
    if is_hourly and repeated_s > first_s:
        return [first_s, repeated_s]
    return [first_s]
