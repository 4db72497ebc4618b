"""`swarm doctor` with two more options for tests; all other arguments go to the real command."""

from __future__ import annotations

import argparse
from functools import partial
import json
from pathlib import Path
import sys
from typing import TYPE_CHECKING
from unittest import mock

from swarm_consensus.cli import doctor as verb
from swarm_consensus.cli._support.examining import examine
from swarm_consensus.cli.main import main as swarm
from swarm_consensus.core.ros.processes import middleware

if TYPE_CHECKING:
    from swarm_consensus.operations.doctor.diagnosis import Diagnosis


def main() -> int:
    """Run the doctor, and return its exit code."""
    parser = argparse.ArgumentParser(allow_abbrev=False)
    parser.add_argument('--middleware', help='report that this middleware is in use')
    parser.add_argument('--capture', type=Path, help='write the encoded run to this file')
    options, words = parser.parse_known_args()
    if options.middleware:
        middleware.in_use = lambda network: options.middleware
    if options.capture:
        verb.examine = partial(_examine_and_capture, file=options.capture)
    return swarm(words)


def _examine_and_capture(arguments: argparse.Namespace, file: Path) -> Diagnosis:
    # ROS selects its middleware on import, which must follow the environment of the swarm.yaml.
    from swarm_consensus.operations.doctor import diagnosis
    from swarm_testing.doctor_views import capture, encode

    with mock.patch.object(diagnosis, 'diagnose', wraps=diagnosis.diagnose) as diagnose:
        result = examine(arguments)
    run = capture(*diagnose.call_args.args, arguments.ignore)
    file.write_text(json.dumps(encode(run)))
    return result


if __name__ == '__main__':
    sys.exit(main())
