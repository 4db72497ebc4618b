"""The order protocol of a worker: its stages, and what ends the wait in each."""

from __future__ import annotations

import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.tasks.protocol.execution.assignment import AssignedTask, TaskEnd
from swarm_consensus.features.fleet.tasks.protocol.execution.orders import (
    ENDED_MAX,
    NOT_RENEWED,
    AwardReport,
    CancelHandler,
    HandlerResult,
    MoveTask,
    OrderProtocol,
    ReadTaskData,
    SendReport,
    StartHandler,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    APPROACH,
    PICKUP,
    REPEATED_PICKUP,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    REASON_CHARACTERS_MAX,
    ReportKind,
)

VALID_NS = 10 * SECOND
# With the default time to stop.
EXPIRY_NS = 9 * SECOND


def task(award=1, **fields):
    zeros = dict.fromkeys('x y z work worth payload opens_in closes_in deadline_in'.split(), 0.0)
    return AssignedTask('t', award, capabilities=(), robots=1, group='', order=0, **zeros | fields)


def report(kind, reason='', award=1):
    return AwardReport('t', award, kind, reason)


def start(orders, assigned):
    assert orders.go(0, assigned, VALID_NS) == [ReadTaskData('t', assigned.award)]
    assert orders.data_read(assigned.award, b'') == [StartHandler(assigned)]


def complete(orders, assigned):
    start(orders, assigned)
    orders.handler_ended(assigned.award, HandlerResult())
    assert orders.report_answered(0, assigned.award, accepted=True) == []


@pytest.fixture
def orders():
    return OrderProtocol()


def test_award_runs_once_with_its_data_despite_repeated_orders(orders):
    assert orders.go(0, task(), VALID_NS) == [ReadTaskData('t', 1)]
    assert orders.go(0, task(), VALID_NS) == []
    assert orders.data_read(1, b'crate') == [StartHandler(task(data=b'crate'))]
    assert orders.go(0, task(), VALID_NS) == []
    assert orders.handler_ended(1, HandlerResult()) == [SendReport(report(ReportKind.DONE))]
    assert orders.report_answered(0, 1, accepted=True) == []
    assert orders.go(0, task(), VALID_NS) == []
    assert not orders.holds(1) and not orders.unaccepted_reports()


def test_renewal_changes_only_the_position(orders):
    orders.go(0, task(opens_in=5.0), VALID_NS)
    assert orders.go(0, task(x=1.0, opens_in=4.0), VALID_NS) == []
    assert orders.data_read(1, b'') == [StartHandler(task(x=1.0, opens_in=5.0))]
    assert orders.go(0, task(x=2.0), VALID_NS) == [MoveTask(task(x=2.0, opens_in=5.0))]


@pytest.mark.parametrize(
    ('stop_ns', 'valid_ns', 'left_ns'),
    [
        (None, VALID_NS, EXPIRY_NS),
        (None, SECOND, 3 * SECOND // 4),
        (4 * SECOND, VALID_NS, 6 * SECOND),
    ],
)
def test_handler_is_cancelled_in_time_to_stop_after_the_last_renewal(stop_ns, valid_ns, left_ns):
    orders = OrderProtocol(stop_ns)
    start(orders, task())
    orders.go(SECOND, task(), valid_ns)
    assert orders.time_left_ns(SECOND, 1) == left_ns
    assert orders.expire(SECOND + left_ns - 1) == []
    assert orders.expire(SECOND + left_ns) == [CancelHandler(1)]
    # Neither a late renewal nor a STOP changes the outcome, and only the handler ends the wait.
    assert orders.go(VALID_NS, task(), VALID_NS) == []
    assert orders.stop('t', 1, 'later') == []
    assert orders.expire(100 * SECOND) == []
    stopped = report(ReportKind.STOPPED, NOT_RENEWED)
    assert orders.handler_ended(1, HandlerResult(cancelled=True)) == [SendReport(stopped)]
    assert orders.time_left_ns(0, 1) is None


@pytest.mark.parametrize(
    ('stop', 'result', 'kind', 'reason'),
    [
        (None, HandlerResult(error='E: no way'), ReportKind.FAILED, 'E: no way'),
        (None, HandlerResult(error='x' * 10_000), ReportKind.FAILED, 'x' * REASON_CHARACTERS_MAX),
        (None, HandlerResult(cancelled=True), ReportKind.STOPPED, 'it was cancelled at the robot'),
        ('', HandlerResult(), ReportKind.STOPPED, 'told to stop'),
        ('why', HandlerResult(error='E: in cleanup'), ReportKind.STOPPED, 'why'),
        ('why', HandlerResult(before_stop=True), ReportKind.DONE, ''),
        ('why', HandlerResult(cancelled=True, before_stop=True), ReportKind.STOPPED, 'why'),
        ('why', HandlerResult(TaskEnd(ReportKind.DONE)), ReportKind.DONE, 'why'),
        ('why', HandlerResult(TaskEnd(ReportKind.FAILED, 'own')), ReportKind.FAILED, 'own'),
    ],
)
def test_report_follows_from_the_stop_and_the_end_of_the_handler(
    orders, stop, result, kind, reason
):
    start(orders, task())
    if stop is not None:
        assert orders.stop('t', 1, stop) == [CancelHandler(1)]
    assert orders.handler_ended(1, result) == [SendReport(report(kind, reason))]


@pytest.mark.parametrize(
    ('step', 'kind'), [('', ReportKind.STOPPED), (PICKUP, ReportKind.STOPPED_UNTOUCHED)]
)
def test_expiry_ends_the_wait_for_data_without_a_handler(orders, step, kind):
    complete(orders, task(1, step=APPROACH))
    orders.go(0, task(2, step=step), VALID_NS)
    assert not orders.is_stopped(2)
    assert orders.expire(EXPIRY_NS) == []
    assert orders.is_stopped(2)
    assert orders.data_read(2, b'') == [SendReport(report(kind, NOT_RENEWED, award=2))]


@pytest.mark.parametrize('end', ['accepted', 'expired', 'failed'])
def test_next_award_waits_until_the_report_before_it_is_settled(orders, end):
    start(orders, task(1))
    assert orders.go(0, task(2), 2 * VALID_NS) == []
    done = report(ReportKind.DONE)
    assert orders.handler_ended(1, HandlerResult()) == [SendReport(done)]
    assert orders.report_answered(EXPIRY_NS - 1, 1, accepted=False) == [SendReport(done, True)]
    if end == 'failed':
        effects = orders.report_failed(1)
    else:
        effects = orders.report_answered(EXPIRY_NS, 1, accepted=end == 'accepted')
    assert effects == [ReadTaskData('t', 2)]
    assert orders.unaccepted_reports() == ([done] if end == 'expired' else [])


def test_end_of_the_worker_stops_the_running_and_the_queued_award(orders):
    start(orders, task(1))
    orders.go(0, task(2), VALID_NS)
    assert orders.stop_all('end') == [CancelHandler(1)]
    orders.handler_ended(1, HandlerResult(cancelled=True))
    orders.report_answered(0, 1, accepted=True)
    assert orders.data_read(2, b'') == [SendReport(report(ReportKind.STOPPED, 'end', award=2))]


def test_stop_of_an_unknown_award_is_reported_at_once_and_it_never_starts(orders):
    start(orders, task(1))
    stopped = report(ReportKind.STOPPED, 'why', award=2)
    assert orders.stop('t', 2, 'why') == [SendReport(stopped)]
    assert orders.report_answered(0, 2, accepted=False) == []
    assert orders.unaccepted_reports() == [stopped]
    assert orders.go(0, task(2), VALID_NS) == []
    assert not orders.holds(2)


def test_stop_of_an_ended_award_repeats_its_report_until_it_is_accepted(orders):
    complete(orders, task())
    assert orders.stop('t', 1, 'restarted') == []
    assert orders.unaccepted_reports() == [report(ReportKind.DONE)]
    orders.resent_report_accepted(1)
    assert orders.unaccepted_reports() == []


def test_only_the_newest_ended_awards_are_remembered(orders):
    for award in range(1, ENDED_MAX + 2):
        complete(orders, task(award))
    assert orders.go(0, task(2), VALID_NS) == []
    assert orders.go(0, task(1), VALID_NS) == [ReadTaskData('t', 1)]


def test_pickup_needs_an_approach_that_this_worker_has_completed(orders):
    start(orders, task(1, step=APPROACH))
    orders.handler_ended(1, HandlerResult(error='E: no way'))
    orders.report_answered(0, 1, accepted=True)
    refused = report(ReportKind.STOPPED, REPEATED_PICKUP, award=2)
    assert orders.go(0, task(2, step=PICKUP), VALID_NS) == [SendReport(refused)]
    orders.report_answered(0, 2, accepted=True)
    complete(orders, task(3, step=APPROACH))
    start(orders, task(4, step=PICKUP))
