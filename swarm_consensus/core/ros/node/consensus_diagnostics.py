"""Diagnostic status that consensus_node publishes on /diagnostics."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Annotated

from diagnostic_msgs.msg import DiagnosticStatus, KeyValue
import msgspec

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.health.finding import Finding, findings_from_text, findings_to_text
from swarm_consensus.core.health.finding_kinds import MEMBERS_DIFFER, NAME_CONFLICT
from swarm_consensus.core.health.robot.robot_findings import quorum_finding, robot_findings
from swarm_consensus.core.loop.values.events import PeerLink, RadioStatus, RobotStatus
from swarm_consensus.core.manifest import Diagnostic, manifests
from swarm_consensus.core.members.protocol.messages import MemberState

# Keys for a summary of whether the robot's beliefs are used, and for the details, one per line.
SEES = 'sees'
EVIDENCE = 'evidence'
# Key for advice when the robots' swarm files differ or the log lists other robots.
ADMISSION = 'swarm.yaml'
FINDINGS = 'findings'
_WHOLE_MESSAGES = (NAME_CONFLICT.code, MEMBERS_DIFFER.code)
CORRELATIONS = 'correlations'
FUSIONS = 'fusions'
_Correlations = dict[str, Annotated[float, msgspec.Meta(ge=0.0, le=1.0)]]
_OF_SWARM = ': swarm '
_OF_FEATURES = tuple(each for manifest in manifests() for each in manifest.diagnostics)


def _traffic_values(status: RobotStatus) -> dict[str, str]:
    """Return the traffic counters, one line per traffic class."""
    return {
        f'traffic {count.traffic_class.name.lower()}': (
            f'{count.offered} offered = {count.sent} sent + {count.coalesced} coalesced + '
            f'{count.dropped} dropped + {count.waiting} waiting; {count.frames} frames, '
            f'{count.bytes} bytes, {count.plain_bytes} before compression; '
            f'pressure {count.pressure:.2f}'
        )
        for count in status.traffic
    }


def _describe_link(link: PeerLink) -> str:
    figures = {
        'loss out': None if link.loss_out is None else f'{100 * link.loss_out:.0f} %',
        'loss in': None if link.loss_in is None else f'{100 * link.loss_in:.0f} %',
        'round trip': None if link.round_trip_ns is None else f'{link.round_trip_ns / 1e6:.1f} ms',
        'lag': None if link.lag is None else str(link.lag),
    }
    text = ', '.join(f'{name} {figure or "unknown"}' for name, figure in figures.items())
    return f'{text}; {link.problem}' if link.problem else text


def _radio_values(radio: RadioStatus) -> dict[str, object]:
    return {
        'radio packets sent': radio.sent_packets,
        'radio bytes sent': radio.sent_bytes,
        'radio budget (bytes/s)': radio.bytes_per_second,
        **{f'link {link.robot}': _describe_link(link) for link in radio.links},
    }


def _peers_in_state(status: RobotStatus, state: MemberState) -> str:
    return ' '.join(peer.robot for peer in status.peers if peer.state is state)


def _feature_value(status: RobotStatus, diagnostic: Diagnostic) -> object:
    found = getattr(status, diagnostic.field)
    return diagnostic.separator.join(found) if isinstance(found, tuple) else found


def _summary_message(status: RobotStatus, findings: tuple[Finding, ...]) -> str:
    """Return the first finding, followed by the state of the log."""
    state = f'{status.leader} leads in term {status.term}'
    if status.guest:
        state = f'a guest among {len(status.alive)} robots'
    elif (quorum := quorum_finding(status)) is not None:
        state = quorum.text
    if findings and findings[0].code in _WHOLE_MESSAGES:
        return findings[0].text
    first = next((each.text for each in findings if each.text != state), '')
    if findings and findings[0].text == state:
        return f'{state}; {first}' if first else state
    return f'{first}; {state}' if first else state


def diagnosis(
    status: RobotStatus, node: str, conflict: str = '', link_problems: tuple[str, ...] = ()
) -> DiagnosticStatus:
    """
    Return the swarm's state as one diagnostic status, with level WARN if it has findings.

    :param conflict: ERROR message if another swarm uses this robot's names.
    :param link_problems: what impairs the link. The first leads the message, as the likely cause.
    """
    frames = status.frames
    findings = robot_findings(status, conflict, link_problems)
    level = DiagnosticStatus.WARN if findings else DiagnosticStatus.OK
    values = {
        'role': status.role.name.lower(),
        'leader': status.leader,
        'term': status.term,
        'commit_index': status.commit_index,
        'applied_index': status.applied_index,
        'first_index': status.first_index,
        'voters': ' '.join(status.voters),
        'learners': ' '.join(status.learners),
        'alive': ' '.join(status.alive),
        'suspects': _peers_in_state(status, MemberState.SUSPECT),
        'dead': _peers_in_state(status, MemberState.DEAD),
        'left': _peers_in_state(status, MemberState.LEFT),
        'guests': ' '.join(
            peer.robot
            for peer in status.peers
            if peer.guest and peer.robot not in (*status.voters, *status.learners)
        ),
        'health': status.health,
        'format': status.format,
        SEES: status.sees,
        EVIDENCE: '\n'.join(status.sight_problems),
        ADMISSION: status.admission,
        FINDINGS: findings_to_text(findings),
        **{each.key: _feature_value(status, each) for each in _OF_FEATURES},
        'frames received': frames.received,
        'frames accepted': frames.accepted,
        'frames malformed': frames.malformed,
        'frames foreign': frames.foreign,
        'frames of strangers': frames.stranger,
        'frames oversize': frames.oversize,
        'frames replayed': frames.replayed,
        'frames in our name': frames.impostor,
        'frames forged': frames.forged,
        'messages too large to send': frames.refused_to_send,
        'frames out of reach': frames.out_of_reach,
        'byte budget (bytes/s)': status.bytes_per_second,
        **({'link problems': '\n'.join(link_problems)} if link_problems else {}),
        **{
            f'limited {each.name}': f'{each.excess} over its limit, {each.unchecked} unchecked'
            for each in status.limited
        },
        **_traffic_values(status),
        **({} if status.radio is None else _radio_values(status.radio)),
        **{
            f'evidence dropped: {reason.lower()}': count
            for reason, count in sorted(status.evidence_dropped.items())
        },
    }
    return DiagnosticStatus(
        level=DiagnosticStatus.ERROR if conflict else level,
        name=f'{node}{_OF_SWARM}{status.swarm}',
        message=_summary_message(status, findings),
        hardware_id=status.robot,
        values=[KeyValue(key=key, value=str(value)) for key, value in values.items()],
    )


def correlation_values(correlations: Mapping[str, float]) -> list[KeyValue]:
    """Return the value from which views learn the subjects' correlations; none if all are 0."""
    if not any(correlations.values()):
        return []
    return [KeyValue(key=CORRELATIONS, value=msgspec.json.encode(correlations).decode())]


def fusion_values(policies: Iterable[Policy]) -> list[KeyValue]:
    """Return the value from which views learn the subjects' rules; none if no subject has ANY."""
    fusions = {policy.name: policy.fusion for policy in policies}
    if ANY not in fusions.values():
        return []
    return [KeyValue(key=FUSIONS, value=msgspec.json.encode(fusions).decode())]


@value
class DiagnosticExtras:
    """
    Data that a robot reports on /diagnostics but not in its status.

    :param sees: see `RobotStatus`, as for `admission`; `problems` corresponds to `sight_problems`.
    :param findings: None if they are invalid.
    :param correlations: by the name of the policy; None if they are invalid.
    :param fusions: the rule of each policy in swarm.yaml, likewise; empty if none is ANY.
    """

    swarm: str
    robot: str
    sees: str
    problems: tuple[str, ...]
    admission: str = ''
    findings: tuple[Finding, ...] | None = None
    correlations: Mapping[str, float] | None = None
    fusions: Mapping[str, str] | None = None


def parse_diagnostic_extras(diagnostic: DiagnosticStatus) -> DiagnosticExtras | None:
    """Parse a status created by `diagnosis`; return None for any other status."""
    _, of_swarm, swarm = diagnostic.name.partition(_OF_SWARM)
    if not of_swarm:
        return None
    wanted = (SEES, EVIDENCE, ADMISSION, FINDINGS, CORRELATIONS, FUSIONS)
    values = {pair.key: pair.value for pair in diagnostic.values if pair.key in wanted}
    if not values.keys() >= {SEES, EVIDENCE, ADMISSION, FINDINGS}:
        return None
    problems = tuple(values[EVIDENCE].splitlines())
    try:
        findings = findings_from_text(values[FINDINGS])
    except ValueError:
        findings = None
    try:
        correlations = msgspec.json.decode(values.get(CORRELATIONS, '{}'), type=_Correlations)
    except msgspec.DecodeError:
        correlations = None
    try:
        fusions = msgspec.json.decode(values.get(FUSIONS, '{}'), type=dict[str, str])
    except msgspec.DecodeError:
        fusions = None
    return DiagnosticExtras(
        swarm=swarm,
        robot=diagnostic.hardware_id,
        sees=values[SEES],
        problems=problems,
        admission=values[ADMISSION],
        findings=findings,
        correlations=correlations,
        fusions=fusions,
    )
