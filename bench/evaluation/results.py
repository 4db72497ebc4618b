"""The parts of the evaluation, its goals, and the stored result of each part."""

from __future__ import annotations

from collections import defaultdict
import json
from pathlib import Path
from typing import Any, NamedTuple

ROOT = Path(__file__).resolve().parents[2]
DATA = ROOT / 'bench' / 'results' / 'data'
# In the order of execution, with what each needs.
PARTS = {
    'client': ('etcd',),
    'lossy_write': ('root', 'ip', 'nft', 'etcd'),
    'appends': ('redis-server',),
    'decision': (),
    'demo': (),
    'objects_latency': (),
    'robot_cost': ('etcd',),
    'robot_memory': (),
    'disk_writes': (),
    'accuracy': (),
    'raft_disk': ('etcd',),
    'raft_dds': (),
    'fleet': ('root', 'ip', 'nft'),
    'fleet_simulated': (),
    'levels': (),
    'recovery_simulated': (),
    'recovery': (),
    'throughput': (),
}
# The share of all cores that other programs may use before a part, on a quiet machine.
BUSY_SHARE = 0.25
# These parts measure only virtual time, which the machine's load does not change.
VIRTUAL = ('levels', 'recovery_simulated', 'throughput')

Row = dict[str, Any]


class Figure(NamedTuple):
    """A row of a part, and its text on the page."""

    text: str
    part: str
    name: str


_AETCD, _HAND_BUILT = 'etcd with aetcd', 'etcd with a hand-built client'
_DECISION = 'belief to committed decision on all of {} robots, p50, in DDS ping-pongs'
_DISK = 'written to disk per robot at 7 entries a second'
# Goals that are ratios to a peer in the same run.
RELATIVE = (
    *(
        Figure(f'{text} {peer}', 'client', f'client, {name} {peer}')
        for text, name in (
            ('one put, against', 'put one at a time, p50, against'),
            ('500 puts at once, against', '500 puts at once, against'),
            ('one get, against a put of',
             'linearizable get, p50, against a put of'),
        )
        for peer in (_AETCD, _HAND_BUILT)
    ),
    *(
        Figure(name, 'lossy_write', name)
        for name in ('write on a follower, p50, against etcd',
                     'write on a follower, p95 at 2 % loss, against no loss')
    ),
    Figure('one append, against Redis Streams', 'appends',
           'one append with 2 copies, p50, against Redis with fsync'),
    *(
        Figure(f'decision on {robots} robots, against a DDS ping-pong',
               'decision', _DECISION.format(robots))
        for robots in (3, 5)
    ),
)  # fmt: skip
DECISIONS = (
    *(
        Figure(f'decision on {robots} robots, {rank}', 'decision',
               f'belief to committed decision on all of {robots} robots, {rank}')
        for robots in (3, 5)
        for rank in ('p50', 'p99')
    ),
)  # fmt: skip
PERCEPTION = (
    Figure('`make demo`: decisions over 100 ms after the leader is killed', 'demo',
           'make demo: decisions over 100 ms after the leader is killed'),
    Figure('the same without unclear signs', 'demo', 'make demo: the same without unclear signs'),
    *(
        Figure(f'image to object on 5 robots, {rank}', 'objects_latency',
               f'confirming image to the object on all 5 robots, {rank}')
        for rank in ('p50', 'p99')
    ),
)  # fmt: skip
COSTS = (
    Figure('resident memory of an idle `consensus_node`', 'robot_cost',
           'idle robot of 5, resident size of consensus_node'),
    Figure('CPU of an idle robot', 'robot_cost',
           'idle robot of 5, CPU of both nodes, median'),
    Figure('CPU of an idle `consensus_node`', 'robot_cost',
           'idle robot of 5, mean CPU of consensus_node'),
    *(
        Figure(f'memory of a whole robot, {mode}', 'robot_memory',
               f'whole robot under swarm up, proportional set size, {mode}')
        for mode in ('one process', 'separate processes')
    ),
    Figure('disk writes at 7 log entries/s', 'disk_writes', _DISK),
    Figure('disk writes with `recall` too', 'disk_writes', f'{_DISK}, with memories'),
)  # fmt: skip
_ON_DISK, _IN_MEMORY = 'commit on 3 robots on disk', 'commit on 3 robots over DDS'
# The following rows have the value of a peer.
REQUESTS = (
    Figure('put on the leader, p50', 'client', 'client, put one at a time, p50'),
    Figure('linearizable get on the leader, p50', 'client', 'client, linearizable get, p50'),
    Figure('500 concurrent puts', 'client', 'client, 500 puts at once'),
)
LATENCIES = (
    Figure('log on disk: one commit', 'raft_disk', f'{_ON_DISK}, sequential, p50'),
    Figure('log in memory: one commit', 'raft_dds', f'{_IN_MEMORY}, sequential, p50'),
    Figure(
        'stream: one append', 'appends', '100 B records on 2 robots over DDS, one at a time, p50'
    ),
)
RATES = tuple(
    Figure(f'log {where}: {count:,} in flight', part, f'{name}, {count} outstanding')
    for where, part, name in (
        ('on disk', 'raft_disk', _ON_DISK),
        ('in memory', 'raft_dds', _IN_MEMORY),
    )
    for count in (64, 4_000)
)
FLEETS = ('one robot', 'ten robots', 'ten robots, 1 cm of error')
TASKS, CONTACTS = (
    tuple(Figure(f'{fleet}: {what}', 'throughput', f'{fleet}: {what}') for fleet in FLEETS)
    for what in ('tasks done', 'contacts')
)
ABSOLUTE = (*DECISIONS, *REQUESTS, *LATENCIES, *RATES, *PERCEPTION, *COSTS, *TASKS, *CONTACTS)
# Names of the systems that the benchmark `lossy_write` compares.
SYSTEMS = ('this package', 'etcd', 'etcd, tuned', 'PySyncObj, tuned')


class Results:
    """
    One JSON file for each part, with its rows and the circumstances of their measurement.

    After a failure the file keeps the earlier measurement, and has the cause in `failed`.
    """

    def __init__(self, directory: Path = DATA) -> None:
        self.directory = directory

    def of(self, part: str) -> dict[str, Any]:
        """Return the stored result of a part; empty if it has never run."""
        file = self.directory / f'{part}.json'
        return json.loads(file.read_text()) if file.exists() else {}

    def save(self, part: str, result: dict[str, Any]) -> None:
        """Replace the result of a part atomically."""
        self.directory.mkdir(exist_ok=True)
        new = self.directory / f'{part}.json.new'
        new.write_text(json.dumps(result, indent=1) + '\n')
        new.replace(new.with_suffix(''))

    def rows(self, part: str) -> list[Row]:
        """Return the rows of a part."""
        return self.of(part).get('rows', [])

    def row(self, figure: Figure) -> Row | None:
        """Return the row of a figure, or None if it was not measured."""
        return next((each for each in self.rows(figure.part) if each['name'] == figure.name), None)

    def curves(self, part: str) -> dict[str, dict[float, Row]]:
        """Return the points of a part, by series and x."""
        found: dict[str, dict[float, Row]] = defaultdict(dict)
        for each in self.rows(part):
            if 'series' in each:
                found[each['series']][each['x']] = each
        return found

    def problems(self) -> dict[str, str]:
        """Return what is missing, by part."""
        found = {}
        for part in PARTS:
            result = self.of(part)
            figures = (*RELATIVE, *ABSOLUTE)
            absent = [each.name for each in figures if each.part == part and not self.row(each)]
            if 'failed' in result:
                earlier = '; its figures are from an earlier run' if 'rows' in result else ''
                found[part] = f'failed ({result["failed"]}){earlier}'
            elif not result:
                found[part] = 'has not run'
            elif absent:
                found[part] = 'did not report ' + '; '.join(f'"{name}"' for name in absent)
        return found

    def circumstances(self, part: str) -> str:
        """Return the date and machine of a part's rows, or '' if it has none."""
        result = self.of(part)
        if 'rows' not in result:
            return ''
        return (
            f'{result["time"][:10]}, '
            f'{result["cores"]} cores of {result["cpu"] or "an unknown CPU"}, '
            f'Python {result["python"]}'
        )

    def caveats(self, part: str) -> list[str]:
        """Return the reasons to distrust the rows of a part."""
        result = self.of(part)
        reasons = {
            'short run of one round': result.get('short'),
            'busy machine': result.get('busy_share', 0) > BUSY_SHARE and part not in VIRTUAL,
        }
        return [reason for reason, applies in reasons.items() if applies]
