"""
Nodes that run in the process of another node, and the output that they share with it.

Each log message of such a process begins with the name of its logger and has an end mark, so the
supervisor can attribute every line to its node. Other output belongs to the host. The host
restarts its nodes itself, and reports that in lines that begin with a random token, which logged
data cannot imitate.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
import json
import os
import re
import sys

from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.processes.supervision import ProcessEventKind

HOST_MODULE = 'swarm_consensus.core.ros.node.shared_process'
# The name of the hidden node that hosts a group of nodes with one executable.
GROUP_HOST = '_models'

_FORMAT = 'RCUTILS_CONSOLE_OUTPUT_FORMAT'
_ROS_FORMAT = '[{severity}] [{time}] [{name}]: {message}'
_TOKEN = 'SWARM_HOSTED_TOKEN'
# Loggers put colour codes around the formatted message.
_BEGIN = re.compile(r'((?:\x1b\[[\d;]*m)*)<([^>]*)> ')
_END = re.compile(r'\x1e(?=(?:\x1b\[0?m)?$)')


@value
class HostedNode:
    """
    A node that runs in the process of its robot's consensus_node, or of a group.

    :param label: display name, such as 'robot_1/inference_node'.
    :param logger: name of the node's logger.
    :param arguments: the ROS arguments that the node would get in its own process.
    """

    label: str
    executable: str
    logger: str
    arguments: tuple[str, ...]


@value
class HostedOutput:
    """A line of a node, or the text of an event if `kind` is set."""

    label: str
    text: str
    kind: ProcessEventKind | None = None


def report(label: str, text: str, kind: ProcessEventKind | None = None) -> None:
    """Write output or an event of a hosted node, for the supervisor or else for the user."""
    if token := os.environ.get(_TOKEN):
        lines = [token + json.dumps([label, x, kind and kind.value]) for x in text.splitlines()]
    else:
        lines = [f'{label} {text}' if kind else f'{label}: {text}']
    for line in lines:
        # A single write keeps the output of other threads out of the line.
        sys.stderr.write(f'{line}\n')
    sys.stderr.flush()


class SharedOutput:
    """Splits the output of one process by node."""

    def __init__(self, host: str, hosted: Iterable[HostedNode]) -> None:
        self._host = host
        self._labels = {node.logger: node.label for node in hosted}
        self._token = os.urandom(8).hex()
        # The node whose message continues on the next line.
        self._writing = host

    def variables(self, environment: Mapping[str, str]) -> dict[str, str]:
        """Return the variables to add to the environment of the process."""
        wanted = environment.get(_FORMAT) or _ROS_FORMAT
        return {_FORMAT: f'<{{name}}> {wanted}\x1e', _TOKEN: self._token}

    def read(self, line: str) -> list[HostedOutput]:
        """Return the content of the next line."""
        # A report can interrupt a line that the host writes in pieces.
        before, token, reported = line.partition(self._token + '["')
        found = [self._attribute_log_line(before)] if before or not token else []
        if token:
            try:
                label, text, kind = json.loads(f'["{reported}')
                found.append(HostedOutput(label, text, kind and ProcessEventKind(kind)))
            except ValueError:  # a line too long to be written or read in one piece
                found.append(HostedOutput(self._host, reported))
        return found

    def _attribute_log_line(self, line: str) -> HostedOutput:
        if begin := _BEGIN.match(line):
            self._writing = self._labels.get(begin[2], self._host)
            line = begin[1] + line[begin.end() :]
        label = self._writing
        line, ended = _END.subn('', line)
        if ended:
            self._writing = self._host
        return HostedOutput(label, line)
