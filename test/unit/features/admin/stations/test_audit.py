"""Audit records: their content, and what happens if the disk does not take them."""

import json

from diagnostic_msgs.msg import DiagnosticStatus

from swarm_consensus.features.admin.stations.node.gateway.audit import WAITING_MAX, Audit
from swarm_consensus.features.admin.stations.node.gateway.diagnostics import GatewayCounts
from swarm_consensus.srv import KeyValue, Remember, Stop


def test_audit_record_is_compact_and_includes_status_and_result():
    records = []
    audit = Audit(lambda record, _: records.append(json.loads(record)), None, print)
    request = Remember.Request(text='x' * 9000, picture=bytes(9000), place=[float('nan')] * 9000)
    record = audit.begin(7, 'olga', 'remember', (), request)
    record(KeyValue.Response(status=5, result=KeyValue.Response.CONFLICT))
    assert len(json.dumps(records[0], allow_nan=False)) < 500
    assert records[0]['arguments']['picture'] == '9000 bytes'
    assert records[1]['outcome'] == {'status': 'refused', 'result': 'conflict'}


def test_failed_audit_write_is_logged_and_reported_until_next_success():
    logged, problems = [], ['No space left on device', '']
    audit = Audit(lambda _, done: done(problems.pop(0)), None, logged.append)
    record = audit.begin(7, 'otto', 'stop', (), Stop.Request())
    status = GatewayCounts().status('node', 'robot_1', 0, audit)
    assert status.level == DiagnosticStatus.WARN and 'No space left' in status.message
    assert '"station":"otto"' in logged[0]
    record(Stop.Response())
    assert GatewayCounts().status('node', 'robot_1', 0, audit).level == DiagnosticStatus.OK
    assert (audit.lost, audit.written) == (1, 1)


def test_audit_queue_is_bounded_while_disk_hangs():
    waiting, logged = [], []
    audit = Audit(lambda record, _: waiting.append(record), None, logged.append)
    for call in range(WAITING_MAX + 3):
        audit.begin(call, 'otto', 'stop', (), Stop.Request())
    assert (len(waiting), len(logged), audit.lost) == (WAITING_MAX, 3, 3)


def test_refusal_flood_is_counted_and_logs_one_sanitized_line():
    counts = GatewayCounts()
    lines = [counts.count_refusal('otto', 'propose', 'a\n\x1b[2J' * 1000) for _ in range(1000)]
    assert counts.refused == 1000 and not any(lines[1:])
    assert lines[0].isprintable() and len(lines[0]) <= 300


def test_audit_deduplicates_retries_but_not_different_changes_or_outcomes():
    records = []
    audit = Audit(lambda record, _: records.append(json.loads(record)), None, print)
    answers = [
        audit.begin(call, 'olga', 'key_value', (), request)
        for call, request in enumerate(
            KeyValue.Request(key='a', value=value, timeout=timeout, request_id='r')
            for value, timeout in [(b'1', 3.0), (b'1', 2.0), (b'1', 1.0), (b'2', 1.0)]
        )
    ]
    for answer, status in zip(answers, [6, 6, 1, 1], strict=True):
        answer(KeyValue.Response(status=status))
    assert [(each['call'], each.get('outcome', {}).get('status')) for each in records] == [
        *(('0', None), ('3', None)),
        *(('0', 'unknown'), ('0', 'decided'), ('3', 'decided')),
    ]
