"""
Tries a model file in a child process, so that a crash or a hang of onnxruntime ends only that.

The child reads a `TrialRequest` from a file, and writes a `TrialResult` beside it.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path
import sys
import tempfile
from typing import Any

import msgspec
from rclpy.serialization import deserialize_message

from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.processes.expendable import (
    become_expendable,
    describe_crash,
    run_expendable,
)
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.loading import Network
from swarm_consensus.inference.node.sensors import sensor_for
from swarm_consensus.inference.pushed.measure import checked_model, compare

_REQUEST = 'request'
_RESULT = 'result'


@value
class TrialRequest:
    """
    The arguments of `compare`, with serialized messages of the sensor.

    :param running: None only checks that the file works, since the swarm has already chosen it.
    """

    new: dict[str, Any]
    running: dict[str, Any] | None
    original: dict[str, Any]
    messages: list[bytes]
    time_max_s: float
    stated: tuple[str, ...] = ()


@value
class TrialResult:
    """The measurements of a file that has passed, or why it has failed."""

    accepted: bool
    text: str


def run_trial(request: TrialRequest, is_wanted: Callable[[], bool]) -> TrialResult:
    """Run a trial for as long as it is wanted, and at most for `trial_timeout`."""
    timeout_s = request.original['trial_timeout']
    with tempfile.TemporaryDirectory(prefix='swarm_trial_') as directory:
        Path(directory, _REQUEST).write_bytes(msgspec.msgpack.encode(request))
        code = run_expendable(__name__, directory, timeout_s, is_wanted)
        if code == 0:
            return msgspec.msgpack.decode(Path(directory, _RESULT).read_bytes(), type=TrialResult)
    if code is None:
        return TrialResult(False, f'it hangs or is too slow: trial_timeout is {timeout_s:g} s')
    return TrialResult(False, f'it {describe_crash(code)}')


def _feed(message: bytes, model: Network) -> None:
    sensor = sensor_for(model)
    sensor.write(deserialize_message(message, sensor.message_type))


def _result_of(request: TrialRequest) -> TrialResult:
    feeds = [partial(_feed, message) for message in request.messages]
    try:
        if request.running is None:
            checked_model(request.new, feeds)
            return TrialResult(True, '')
        text = compare(
            request.new,
            request.running,
            request.original,
            feeds,
            request.time_max_s,
            request.stated,
        )
    except (ModelError, ValueError) as error:
        return TrialResult(False, str(error))
    return TrialResult(True, text)


def _main(directory: Path) -> None:
    request = msgspec.msgpack.decode((directory / _REQUEST).read_bytes(), type=TrialRequest)
    become_expendable(request.original['trial_timeout'])
    (directory / _RESULT).write_bytes(msgspec.msgpack.encode(_result_of(request)))


if __name__ == '__main__':
    _main(Path(sys.argv[1]))
