"""Diagnostic status that consensus_node publishes on /diagnostics."""

from __future__ import annotations

from diagnostic_msgs.msg import DiagnosticStatus, KeyValue

from swarm_consensus.core.base.values import value
from swarm_consensus.core.manifest import Diagnostic, manifests
from swarm_consensus.core.membership.protocol.messages import MemberState
from swarm_consensus.core.runtime.events import PeerLink, RadioStatus, RobotStatus

# Keys for a summary of whether the robot's beliefs are used, and for the details, one per line.
SEES = 'sees'
EVIDENCE = 'evidence'
# Key for advice when the robots' swarm files differ or the log lists other robots.
ADMISSION = 'swarm.yaml'
_OF_SWARM = ': swarm '
_OF_FEATURES = tuple(each for manifest in manifests() for each in manifest.diagnostics)


def _traffic(status: RobotStatus) -> dict[str, str]:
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


def _link(link: PeerLink) -> str:
    figures = {
        'loss out': None if link.loss_out is None else f'{100 * link.loss_out:.0f} %',
        'loss in': None if link.loss_in is None else f'{100 * link.loss_in:.0f} %',
        'round trip': None if link.round_trip_ns is None else f'{link.round_trip_ns / 1e6:.1f} ms',
        'lag': None if link.lag is None else str(link.lag),
    }
    text = ', '.join(f'{name} {figure or "unknown"}' for name, figure in figures.items())
    return f'{text}; {link.problem}' if link.problem else text


def _radio(radio: RadioStatus) -> dict[str, object]:
    return {
        'radio packets sent': radio.sent_packets,
        'radio bytes sent': radio.sent_bytes,
        'radio budget (bytes/s)': radio.bytes_per_second,
        'direct frames': radio.direct,
        'legacy robots': ' '.join(radio.legacy),
        **{f'link {link.robot}': _link(link) for link in radio.links},
    }


def _radio_problem(radio: RadioStatus) -> str:
    """Return this robot's radio problem, or else a peer's, or '' if none is known."""
    problems = [radio.problem] if radio.problem else []
    problems += [f'{link.robot}: {link.problem}' for link in radio.links if link.problem]
    if len(problems) > 1:
        return f'{problems[0]} (and {len(problems) - 1} more)'
    return problems[0] if problems else ''


def _short_budget(status: RobotStatus) -> str:
    """Return the parameters that may be throttling traffic."""
    if status.radio is None or not status.radio.bytes_per_second:
        return 'bytes_per_second'
    return f'{"bytes_per_second or " if status.bytes_per_second else ""}radio_bytes_per_second'


def _in_state(status: RobotStatus, state: MemberState) -> str:
    return ' '.join(peer.robot for peer in status.peers if peer.state is state)


def _feature_value(status: RobotStatus, diagnostic: Diagnostic) -> object:
    found = getattr(status, diagnostic.field)
    return diagnostic.separator.join(found) if isinstance(found, tuple) else found


def diagnosis(
    status: RobotStatus, node: str, conflict: str = '', link_problems: tuple[str, ...] = ()
) -> DiagnosticStatus:
    """
    Return the swarm's state as one diagnostic status, with level WARN without quorum.

    :param conflict: ERROR message if another swarm uses this robot's names.
    :param link_problems: what impairs the link. The first leads the message, as the likely cause.
    """
    frames = status.frames
    has_leader = bool(status.leader)
    level, text = DiagnosticStatus.OK, f'{status.leader} leads in term {status.term}'
    if status.guest:
        text = f'a guest among {len(status.alive)} robots'
    elif not status.has_quorum:
        level = DiagnosticStatus.WARN
        text = (
            f'no quorum: {len(status.alive)} of {len(status.peers) + 1} robots heard, '
            f'{status.quorum_size} voters needed'
        )
    elif not has_leader:
        level, text = DiagnosticStatus.WARN, 'no leader known'
    elif status.lost:
        level = DiagnosticStatus.WARN
        text = 'the log of this robot was lost; it does not count until it is let in again'
    elif status.accused:
        level = DiagnosticStatus.WARN
        text = f'proved to have lied: {", ".join(status.accused)}'
    elif status.lagging:
        level = DiagnosticStatus.WARN
        text = (
            f'{", ".join(status.lagging)} runs an older release, which does not know format '
            f'{status.format} that this swarm uses: update it'
        )
    pressed = [
        count.traffic_class.name.lower() for count in status.traffic if count.pressure == 1.0
    ]
    if level == DiagnosticStatus.OK and pressed:
        level = DiagnosticStatus.WARN
        text = f'{_short_budget(status)} is too little: {", ".join(pressed)} thinned out; {text}'
    if status.admission:
        level, text = DiagnosticStatus.WARN, status.admission
    if status.radio is not None and (problem := _radio_problem(status.radio)):
        text = f'{problem}; {text}' if level == DiagnosticStatus.OK else f'{text}; {problem}'
        level = DiagnosticStatus.WARN
    problems = [x for each in _OF_FEATURES if each.warns for x in getattr(status, each.field)]
    problems += status.sight_problems
    problems += [each.problem for each in status.limited if each.problem]
    if level == DiagnosticStatus.OK and problems:
        level, text = DiagnosticStatus.WARN, f'{problems[0]}; {text}'
    if link_problems:
        level, text = DiagnosticStatus.WARN, f'{link_problems[0]}; {text}'
    if conflict:
        level, text = DiagnosticStatus.ERROR, conflict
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
        'suspects': _in_state(status, MemberState.SUSPECT),
        'dead': _in_state(status, MemberState.DEAD),
        'left': _in_state(status, MemberState.LEFT),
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
        **_traffic(status),
        **({} if status.radio is None else _radio(status.radio)),
        **{
            f'evidence dropped: {reason.lower()}': count
            for reason, count in sorted(status.evidence_dropped.items())
        },
    }
    return DiagnosticStatus(
        level=level,
        name=f'{node}{_OF_SWARM}{status.swarm}',
        message=text,
        hardware_id=status.robot,
        values=[KeyValue(key=key, value=str(value)) for key, value in values.items()],
    )


@value
class Sighted:
    """
    Data that a robot reports on /diagnostics but not in its status.

    :param sees: see `RobotStatus`, as for `admission`; `problems` corresponds to `sight_problems`.
    """

    swarm: str
    robot: str
    sees: str
    problems: tuple[str, ...]
    admission: str = ''


def sighted(diagnostic: DiagnosticStatus) -> Sighted | None:
    """Parse a status created by `diagnosis`; return None for any other status."""
    _, of_swarm, swarm = diagnostic.name.partition(_OF_SWARM)
    if not of_swarm:
        return None
    wanted = (SEES, EVIDENCE, ADMISSION)
    values = {pair.key: pair.value for pair in diagnostic.values if pair.key in wanted}
    if SEES not in values or EVIDENCE not in values:
        return None
    problems = tuple(values[EVIDENCE].splitlines())
    # Earlier releases do not report this key.
    admission = values.get(ADMISSION, '')
    return Sighted(swarm, diagnostic.hardware_id, values[SEES], problems, admission)
