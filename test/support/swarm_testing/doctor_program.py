"""`swarm doctor` with two more options for tests; all other arguments go to the real command."""

from __future__ import annotations

import argparse
import json
from pathlib import Path
import sys
from unittest import mock

from swarm_consensus.cli.main import main as swarm
from swarm_consensus.core.processes import middleware


def main() -> int:
    """Run the doctor, and return its exit code."""
    parser = argparse.ArgumentParser(allow_abbrev=False)
    parser.add_argument('--middleware', help='report that this middleware is in use')
    parser.add_argument('--capture', type=Path, help='write the encoded run to this file')
    parser.add_argument('--ignore', action='append', default=[])
    options, words = parser.parse_known_args()
    words += [f'--ignore={code}' for code in options.ignore]
    if options.middleware:
        middleware.in_use = lambda network: options.middleware
    if not options.capture:
        return swarm(words)

    # Imported late, since they load ROS, which the command itself does after it has begun.
    from swarm_consensus.operations.doctor import diagnosis
    from swarm_testing.doctor_views import capture, encode

    diagnose = diagnosis.diagnose

    def capturing(*arguments):
        options.capture.write_text(json.dumps(encode(capture(*arguments, options.ignore))))
        return diagnose(*arguments)

    with mock.patch.object(diagnosis, 'diagnose', capturing):
        return swarm(words)


if __name__ == '__main__':
    sys.exit(main())
