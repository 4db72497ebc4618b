"""Panel for the headline, the findings, the waiting orders, the robots and the newest decisions."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import islice

from swarm_consensus.views.console.panel import Collections, Panel
from swarm_consensus.views.evidence.ids import decision_id
from swarm_consensus.views.findings import alarm_lines, missing_diagnostics
from swarm_consensus.views.motion import not_at_rest
from swarm_consensus.views.text import network
from swarm_consensus.views.values import DecisionLine, RobotRow, SwarmView, TaskLine, WorkerDuty

DECISIONS_MAX = 20
QUEUE_MAX = 4
_STOPPED = ' must not move: stopped: '
# Fields of `RobotRow` that stay the same while nothing happens.
ROBOT_FIELDS = (
    *('robot', 'heard', 'state', 'role', 'part', 'leader', 'has_quorum', 'lost', 'health'),
    *('sees', 'blind', 'apart', 'admission', 'problem', 'diagnosed'),
)


class OverviewPanel(Panel):
    """Serves the collections `swarm`, `findings`, `queue`, `robots` and `decisions`."""

    def collections(self, view: SwarmView) -> Collections:
        """Return the collections."""
        newest = sorted(view.decisions, key=lambda line: line.time_ns)[-DECISIONS_MAX:]
        waiting = islice((line for line in view.work.tasks if line.status == 'OPEN'), QUEUE_MAX)
        return {
            'swarm': {'': self._swarm(view)},
            'findings': {':'.join(each.identity): each for each in view.findings},
            'queue': {line.task: _order(line, at) for at, line in enumerate(waiting)},
            'robots': {row.robot: _robot(row) for row in view.robots},
            'decisions': {decision_id(line): _decision(line) for line in newest},
        }

    def _swarm(self, view: SwarmView) -> Mapping[str, object]:
        findings = alarm_lines(view.findings)
        # Alarms that are not findings, such as a gate's hold. Stops have their own field.
        notices = [x for x in view.alarms if x not in findings and _STOPPED not in x]
        # Robots that are simulated in this process have no nodes, and so no diagnostics.
        notices += [] if self.context.in_process else missing_diagnostics(view)
        return {
            'swarm': view.swarm,
            'leader': view.leader,
            'term': view.term,
            'has_quorum': view.has_quorum,
            'quorum_size': view.quorum_size,
            'stops': view.stops,
            'not_at_rest': not_at_rest(view),
            'has_workers': any(x.worker is not WorkerDuty.NONE for x in view.duties.values()),
            'notices': notices,
            'network': network(view),
            'other_swarms': view.other_swarms,
            'in_process': self.context.in_process,
            'simulated_time': view.simulated_time,
            'decisions_left_out': max(0, len(view.decisions) - DECISIONS_MAX),
        }


def _order(line: TaskLine, position: int) -> Mapping[str, object]:
    return {'position': position, 'places': line.place_names, 'why': line.why or line.reason}


def _robot(row: RobotRow) -> Mapping[str, object]:
    silent_s = None if row.heard or row.age_s < 0 else round(row.age_s)
    return {name: getattr(row, name) for name in ROBOT_FIELDS} | {'silent_s': silent_s}


def _decision(line: DecisionLine) -> Mapping[str, object]:
    return {
        'time_s': round(line.time_ns / 1e9, 3),
        'subject': line.subject,
        'choice': line.choice,
        'revision': line.revision,
        'confidence': line.confidence,
        'level': line.level,
        'status': line.status,
        'proposer': line.proposer,
        'voters': line.voters,
        'reason': line.reason,
        **({'numbers': line.numbers} if line.numbers else {}),
    }
