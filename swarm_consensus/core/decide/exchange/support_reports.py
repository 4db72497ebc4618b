"""
The leader's reports to the learners of a large swarm, which hold no tables (evidence_receivers.py).

A learner needs the support of each committed decision, to tell its age and let it expire, and the
objection to it, to withdraw it. It also needs the shortlist, to tell whether its beliefs matter.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from operator import itemgetter

from swarm_consensus.core.base.airtime import airtime_ns, take_packet
from swarm_consensus.core.decide.answers.objections import Objection
from swarm_consensus.core.decide.answers.support import Support
from swarm_consensus.core.decide.answers.support_report import (
    REASON_CHARACTERS_MAX,
    ReportedDrift,
    ReportedObjection,
    ReportedSupport,
    SupportReport,
)
from swarm_consensus.core.decide.exchange.own_beliefs import RENEWAL_NS_MIN, RENEWALS_PER_LIFE
from swarm_consensus.core.decide.fusion.drift import Drift
from swarm_consensus.core.decide.fusion.shortlist import CONFIDENCE_TOLERANCE, Shortlist
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.timers import SubjectTimers
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.radio.runtime.channel import ChannelUse
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES

# Factor on the time between reports in a crowded swarm (`Overlay`).
CROWDED_STRETCH = 2
UNEXPLAINED = 'the leader has evidence against it; the voters know who says what'


@dataclass(slots=True)
class _Reported:
    """The last report on an open subject, and the newest label with firm support in it."""

    sent_ns: int
    firm_label: str
    shortlist: Shortlist | None
    objection_due_ns: int | None


class SupportReports:
    """Sends reports as the leader, and takes them as a learner."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._allowance = core.sender.channel.allowances[ChannelUse.REPORTS]
        self._coordinator = core.coordinator
        self._objections = core.coordinator.support.objections
        self._reported: dict[str, _Reported] = {}
        self._timers = SubjectTimers()
        # The leader's shortlist of each subject that is open here.
        self._shortlists: dict[str, Shortlist] = {}

    # -- learner -----------------------------------------------------------------------------------

    def receive(self, sender: str, report: SupportReport, now_ns: int) -> None:
        """Take a report, if it is from a voter and this robot needs it."""
        coordinator = self._coordinator
        if not coordinator.has_partial_evidence or sender not in self._core.raft.membership.voters:
            return
        policy = self._committed_policy(report.subject)
        if policy is None or report.labels_hash != policy.labels_hash:
            coordinator.dropped['WRONG_LABELS'] += 1
            return
        if report.shortlist is not None and not report.shortlist.is_valid_for(len(policy.labels)):
            coordinator.dropped['MALFORMED'] += 1
            return
        for told in report.supports:
            coordinator.support.record(report.subject, _as_support(told, now_ns))
        objection = _as_objection(report.objection, now_ns)
        coordinator.support.objections.adopt(report.subject, objection, now_ns)
        if report.shortlist is not None and report.subject in coordinator.subjects.open:
            self._shortlists[report.subject] = report.shortlist
            self._core.touched.add(report.subject)

    def shortlist(self, subject: str, now_ns: int) -> Shortlist | None:
        """Return the shortlist of the swarm's evidence, as far as this robot knows it."""
        policy = self._coordinator.policy(subject)
        reported = self._shortlists.get(subject) if self._coordinator.has_partial_evidence else None
        # A pushed model may have changed the labels since the report.
        if (
            reported is not None
            and policy is not None
            and reported.is_valid_for(len(policy.labels))
        ):
            return reported
        return self._coordinator.subjects.shortlist(subject, now_ns)

    def close(self, subject: str) -> None:
        """Drop the state of a subject that is no longer open; its last report is still sent."""
        self._shortlists.pop(subject, None)
        self._reported.pop(subject, None)

    # -- leader ------------------------------------------------------------------------------------

    @property
    def due_ns(self) -> int | None:
        """Return the time of the next report."""
        return self._timers.due_ns

    def step(self, judged: Iterable[str], now_ns: int) -> None:
        """Send the reports that are due, after these subjects were judged."""
        core = self._core
        leads = core.raft.leader == core.config.robot
        if not (leads and core.sender.overlay.large):
            self._timers.take_due(now_ns)
            return
        for subject in judged:
            if (policy := self._committed_policy(subject)) is not None:
                self._timers.set_earlier(subject, self._next_report_ns(subject, policy, now_ns))
        if self._allowance.is_open(now_ns) and (due := self._timers.take_due(now_ns)):
            self._send_reports(due, now_ns)

    def _send_reports(self, subjects: Sequence[str], now_ns: int) -> None:
        """Send the reports on some subjects. A crowded swarm gets one packet, and the rest wait."""
        core = self._core
        voters = core.raft.membership.voters
        learners = tuple(robot for robot in core.members.alive(now_ns) if robot not in voters)
        if not learners:
            return
        is_crowded = core.sender.overlay.is_crowded
        reports = self._sized_reports(subjects, now_ns)
        sent = take_packet(reports, itemgetter(1)) if is_crowded else list(reports)
        if not sent:
            return
        for report, _ in sent:
            subject = report.subject
            core.sender.offer(report, learners, f'support {subject}')
            policy = self._committed_policy(subject)
            if policy is not None and subject in self._coordinator.subjects.open:
                newest = self._coordinator.support.recent_supports(subject)[-1]
                self._record_report(subject, policy, newest, report.shortlist, now_ns)
        self._allowance.spend(airtime_ns(sum(size for _, size in sent), len(learners)), now_ns)
        if is_crowded:
            for waiting in subjects[subjects.index(subject) + 1 :]:
                self._timers.set(waiting, now_ns)
            core.sender.send_evidence_now()

    def _sized_reports(
        self, subjects: Sequence[str], now_ns: int
    ) -> Iterator[tuple[SupportReport, int]]:
        is_crowded = self._core.sender.overlay.is_crowded
        for subject in subjects:
            policy = self._committed_policy(subject)
            supports = self._coordinator.support.recent_supports(subject)
            if policy is None or not supports:
                continue
            shortlist = self._coordinator.subjects.shortlist(subject, now_ns)
            told = tuple(_as_reported(support, now_ns) for support in supports)
            objection = _as_reported_objection(self._objections.get(subject), is_crowded, now_ns)
            report = SupportReport(subject, policy.labels_hash, told, shortlist, objection)
            yield report, len(MESSAGES.encode(report))

    def _next_report_ns(self, subject: str, policy: Policy, now_ns: int) -> int:
        # Routine reports on all subjects leave together, in one frame.
        stretch = CROWDED_STRETCH if self._core.sender.overlay.is_crowded else 1
        period_ns = stretch * RENEWAL_NS_MIN
        routine_ns = (now_ns // period_ns + 1) * period_ns
        if not policy.is_revisable:
            return routine_ns
        reported = self._reported.get(subject)
        if _is_new_answer(self._newest_confident_label(subject), reported, policy):
            return now_ns
        shortlist = self._coordinator.subjects.shortlist(subject, now_ns)
        if reported is not None and (
            _has_moved(shortlist, reported.shortlist, policy)
            or reported.objection_due_ns != self._objection_due_ns(subject)
        ):
            return min(routine_ns, reported.sent_ns + stretch * self._core.config.belief_resend_ns)
        return routine_ns

    def _record_report(
        self,
        subject: str,
        policy: Policy,
        newest: Support,
        shortlist: Shortlist | None,
        now_ns: int,
    ) -> None:
        """Remember what the learners were told, and plan the repeat that an expiry needs."""
        core = self._core
        before = self._reported.get(subject)
        firm_label = self._newest_confident_label(subject)
        self._reported[subject] = _Reported(
            now_ns, firm_label, shortlist, self._objection_due_ns(subject)
        )
        life_ns = newest.born_ns + policy.expires_after_ns - now_ns
        if policy.expires_after_ns and life_ns > 0:
            # A lost report would make the decision expire on that learner, so it is repeated.
            delay_ns = max(life_ns // RENEWALS_PER_LIFE, core.config.tick_ns)
            if before is None or _is_new_answer(firm_label, before, policy):
                delay_ns = min(delay_ns, core.config.belief_resend_ns)
            self._timers.set(subject, now_ns + delay_ns)

    def _objection_due_ns(self, subject: str) -> int | None:
        objection = self._objections.get(subject)
        return None if objection is None else objection.due_ns

    def _newest_confident_label(self, subject: str) -> str:
        supports = reversed(self._coordinator.support.recent_supports(subject))
        return next((support.label for support in supports if support.is_firm), '')

    def _committed_policy(self, subject: str) -> Policy | None:
        policy = self._coordinator.policy(subject)
        return policy if policy is not None and policy.level is Level.COMMITTED else None


def _as_reported(support: Support, now_ns: int) -> ReportedSupport:
    drifts = tuple(
        ReportedDrift(drift.speed_per_s, _age_us(drift.measured_ns, now_ns))
        for drift in support.drifts
    )
    confidence = min(support.confidence, 1.0)
    age_us = _age_us(support.born_ns, now_ns)
    return ReportedSupport(support.label, support.is_firm, confidence, age_us, drifts)


def _as_support(told: ReportedSupport, now_ns: int) -> Support:
    drifts = tuple(Drift(drift.speed_per_s, now_ns - drift.age_us * 1000) for drift in told.drifts)
    born_ns = now_ns - told.age_us * 1000
    return Support(told.label, told.is_firm, told.confidence, born_ns, drifts=drifts)


def _age_us(born_ns: int, now_ns: int) -> int:
    return max(0, -(-(now_ns - born_ns) // 1000))


def _as_reported_objection(
    objection: Objection | None, is_crowded: bool, now_ns: int
) -> ReportedObjection | None:
    if objection is None:
        return None
    delay_us = max(0, objection.due_ns - now_ns) // 1000
    # With 32 robots and changing scenes, the texts took a tenth of an access point.
    reason = '' if is_crowded else objection.reason[:REASON_CHARACTERS_MAX]
    return ReportedObjection(objection.choice, delay_us, reason)


def _as_objection(told: ReportedObjection | None, now_ns: int) -> Objection | None:
    if told is None:
        return None
    return Objection(told.choice, now_ns + told.delay_us * 1000, told.reason or UNEXPLAINED)


def _is_new_answer(firm_label: str, reported: _Reported | None, policy: Policy) -> bool:
    before = '' if reported is None else reported.firm_label
    return before != firm_label and not policy.is_same_answer(before, firm_label)


def _has_moved(shortlist: Shortlist | None, before: Shortlist | None, policy: Policy) -> bool:
    if shortlist is None or before is None:
        return False
    change = shortlist.confidence(policy.fusion) - before.confidence(policy.fusion)
    has_new_form = (shortlist.contenders[0], shortlist.required_summary_detail) != (
        before.contenders[0],
        before.required_summary_detail,
    )
    return has_new_form or shortlist.guess != before.guess or abs(change) > CONFIDENCE_TOLERANCE
