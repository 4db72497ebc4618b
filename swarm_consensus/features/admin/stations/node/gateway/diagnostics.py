"""The status `stations` on /diagnostics."""

from __future__ import annotations

import math
import time

from diagnostic_msgs.msg import DiagnosticStatus, KeyValue

from swarm_consensus.features.admin.stations.node.gateway.audit import Audit

# How long a refusal keeps the level at WARN.
RECENT_S = 10.0
CHARACTERS_MAX = 300


class GatewayCounts:
    """Counts the calls of stations."""

    def __init__(self) -> None:
        self.accepted = 0
        self.refused = 0
        self._last_refusal = ''
        self._refused_s = -math.inf

    def count_refusal(self, station: str, endpoint: str, reason: str) -> str:
        """Count a refused call; return a line for the log, or '' if it follows another closely."""
        now_s = time.monotonic()
        is_first = now_s - self._refused_s >= RECENT_S
        self.refused += 1
        self._refused_s = now_s
        # The reason may quote the request, which must not add lines to a log.
        text = f'refused `{endpoint}` of the station "{station}": {reason}'[:CHARACTERS_MAX]
        self._last_refusal = ''.join(each if each.isprintable() else '?' for each in text)
        return self._last_refusal if is_first else ''

    def status(self, node: str, robot: str, open_calls: int, audit: Audit) -> DiagnosticStatus:
        """Return the status, with the level WARN after a refusal or a lost audit record."""
        problems = [f'the stream audit is not written: {audit.problem}'] * bool(audit.problem)
        problems += [self._last_refusal] * (time.monotonic() - self._refused_s < RECENT_S)
        values = {
            'calls open': open_calls,
            'calls accepted': self.accepted,
            'calls refused': self.refused,
            'last refusal': self._last_refusal,
            'audit records written': audit.written,
            'audit records lost': audit.lost,
        }
        return DiagnosticStatus(
            level=DiagnosticStatus.WARN if problems else DiagnosticStatus.OK,
            name=f'{node}: stations',
            message='; '.join(problems) or f'{open_calls} calls open',
            hardware_id=robot,
            values=[KeyValue(key=key, value=str(each)) for key, each in values.items()],
        )
