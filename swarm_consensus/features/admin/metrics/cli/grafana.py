"""The Grafana dashboard of a swarm."""

from __future__ import annotations

import re
from typing import Any

from swarm_consensus.core.base.values import value

GRID_WIDTH = 24
_SOURCE = {'type': 'prometheus', 'uid': '${source}'}
# In the queries below, `@name` and `@name{label="x"}` select a metric of the chosen swarm.
_METRIC = re.compile(r'@(\w+)(?:\{(.*?)\})?')


@value
class _Panel:
    """
    One panel with one query.

    :param good: for a single number, whether a value above 0 is good; None for no colour.
    """

    title: str
    query: str
    legend: str = '{{robot}}'
    unit: str = 'none'
    good: bool | None = None


def _rate(metric: str) -> str:
    return f'rate(@{metric}[$__rate_interval])'


def _p99(metric: str, label: str) -> str:
    return f'histogram_quantile(0.99, sum by (le, {label}) ({_rate(f"{metric}_bucket")}))'


_NUMBERS = (
    _Panel('Robots with a quorum', 'sum(@has_quorum)', '', good=True),
    _Panel('Leader', '@is_leader == 1'),
    _Panel('Spare voters', 'max(@voters_alive - @quorum_size)', '', good=True),
    _Panel('Not scraped', 'sum(1 - up{job="swarm_consensus",swarm="$swarm"})', '', good=False),
    _Panel('Not healthy', 'sum(1 - @healthy)', '', good=False),
    _Panel('Stops', 'max(@stops)', '', good=False),
)
_GRAPHS = (
    _Panel('Findings', 'sum by (code) (@findings)', '{{code}}'),
    _Panel('Quorum', '@has_quorum'),
    _Panel('Peers alive', '@peers_alive'),
    _Panel(
        'Decisions, mean of the robots',
        f'avg by (level, status) ({_rate("decisions_total")}) > 0',
        '{{level}} {{status}}',
        'ops',
    ),
    _Panel('Decision latency, p99', _p99('decision_latency_seconds', 'level'), '{{level}}', 's'),
    _Panel('Disk writes, p99', _p99('disk_write_duration_seconds', 'robot'), unit='s'),
    _Panel('Term', '@term'),
    _Panel('Losses of the quorum in 15 minutes', 'increase(@quorum_losses_total[15m])'),
    _Panel('Committed entries', '@commit_index'),
    _Panel('Radio traffic sent', _rate('radio_sent_bytes_total'), unit='Bps'),
    _Panel('Frames sent', f'sum by (class) ({_rate("sent_bytes_total")})', '{{class}}', unit='Bps'),
    _Panel(
        'Refused frames', f'sum by (reason) ({_rate("frames_refused_total")})', '{{reason}}', 'pps'
    ),
    _Panel('Link loss', '@link_loss_ratio{direction="in"}', '{{peer}} to {{robot}}', 'percentunit'),
    _Panel('Round trip', '@link_round_trip_seconds', '{{robot}} to {{peer}}', 's'),
    _Panel('Waiting for right of way', '@route_waiting_seconds', unit='s'),
    _Panel('Versions', 'count by (version, revision) (@build_info)', '{{version}} {{revision}}'),
    _Panel(
        'CPU',
        'rate(process_cpu_seconds_total{swarm="$swarm"}[$__rate_interval])',
        unit='percentunit',
    ),
    _Panel('Memory', 'process_resident_memory_bytes{swarm="$swarm"}', unit='bytes'),
    _Panel('Age of the status', '@status_age_seconds', unit='s'),
)


def dashboard() -> dict[str, Any]:
    """Return the dashboard in Grafana's JSON model."""
    numbers = [_number(each) for each in _NUMBERS]
    graphs = [_panel('timeseries', each) for each in _GRAPHS]
    panels = [*_placed(numbers, len(numbers), 4, top=0), *_placed(graphs, 3, 8, top=4)]
    variables = [
        {'name': 'source', 'label': 'Prometheus', 'type': 'datasource', 'query': 'prometheus'},
        {
            'name': 'swarm',
            'label': 'Swarm',
            'type': 'query',
            'datasource': _SOURCE,
            'query': 'label_values(swarm_consensus_build_info, swarm)',
            # Reload the names when the time range changes.
            'refresh': 2,
        },
    ]
    return {
        'uid': 'swarm-consensus',
        'title': 'Robot swarm',
        'tags': ['swarm_consensus'],
        'schemaVersion': 39,
        'refresh': '10s',
        'time': {'from': 'now-1h', 'to': 'now'},
        'templating': {'list': variables},
        'panels': [{'id': number, **each} for number, each in enumerate(panels, 1)],
    }


def _selector(found: re.Match[str]) -> str:
    labels = ','.join(filter(None, ('swarm="$swarm"', found[2])))
    return f'swarm_consensus_{found[1]}{{{labels}}}'


def _panel(kind: str, panel: _Panel) -> dict[str, Any]:
    query = _METRIC.sub(_selector, panel.query)
    return {
        'type': kind,
        'title': panel.title,
        'datasource': _SOURCE,
        'targets': [{'refId': 'A', 'expr': query, 'legendFormat': panel.legend}],
        'fieldConfig': {'defaults': {'unit': panel.unit}, 'overrides': []},
    }


def _number(panel: _Panel) -> dict[str, Any]:
    found = _panel('stat', panel)
    # A range query would keep showing the last value of a robot that no longer reports.
    found['targets'][0] |= {'instant': True, 'range': False}
    found['options'] = {'graphMode': 'none', 'textMode': 'name' if panel.legend else 'value'}
    # The base colour also applies if there is no data, so it is neutral.
    steps: list[dict[str, Any]] = [{'color': 'text', 'value': None}]
    if panel.good is not None:
        low, high = ('red', 'green') if panel.good else ('green', 'red')
        steps += [{'color': low, 'value': -1000}, {'color': high, 'value': 1}]
    found['fieldConfig']['defaults'] |= {
        'noValue': 'unknown',
        'thresholds': {'mode': 'absolute', 'steps': steps},
    }
    return found


def _placed(
    panels: list[dict[str, Any]], columns: int, height: int, top: int
) -> list[dict[str, Any]]:
    width = GRID_WIDTH // columns
    for index, panel in enumerate(panels):
        row, column = divmod(index, columns)
        panel['gridPos'] = {'x': column * width, 'y': top + row * height, 'w': width, 'h': height}
    return panels
