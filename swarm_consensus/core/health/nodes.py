"""The findings of a robot's nodes, apart from the main status of consensus_node."""

from __future__ import annotations

from swarm_consensus.core.health.finding import Finding, findings_from_text
from swarm_consensus.core.health.finding_kinds import DETECTOR_FAILED, NODE_PROBLEM, NODE_SILENT


def status_findings(node: str, subject: str, message: str, reported: str) -> tuple[Finding, ...]:
    """
    Return the findings of a diagnostic status that is not OK.

    :param node: name of the node, without its namespace.
    :param reported: the value `findings` of the status; '' if it has none.
    """
    try:
        findings = findings_from_text(reported)
    except ValueError:
        findings = ()  # the message still says what is wrong
    return findings or (node_problem_finding(node, subject, message),)


def node_problem_finding(node: str, subject: str, message: str) -> Finding:
    """Return the finding for a problem that has no kind of its own."""
    return NODE_PROBLEM.finding(f'{node}: {subject}: {message}')


def silent_node_finding(node: str) -> Finding:
    """Return the finding for an inference_node that publishes no diagnostics."""
    return NODE_SILENT.finding(
        f'{node} reports nothing on /diagnostics',
        'check its log for why it exited or does not start',
    )


def failed_detector_finding(problem: str) -> Finding:
    """Return the finding for a detector without results."""
    return DETECTOR_FAILED.finding(f'detector: {problem}')
