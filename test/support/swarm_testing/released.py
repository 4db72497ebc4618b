"""The sources of an earlier release, from the history of this repository."""

from __future__ import annotations

from pathlib import Path
import subprocess

import pytest

# The first release, which uses format 1 on the wire and on disk.
FIRST_RELEASE = '6c2e354'
# The second release, which uses format 12.
SECOND_RELEASE = '84d5733'
# The third release, which uses format 17. It brought the local channel, stations and journals.
THIRD_RELEASE = 'fb9f45a'
# The fourth release, which uses format 24. It brought loss repair, routes, schedules and searches.
FOURTH_RELEASE = 'e225d49'
# The fifth release, which uses format 28. It is the last in which a verdict discards the evidence.
FIFTH_RELEASE = '42e9a1a'


def sources_of(release: str, repository: Path, folder: Path) -> dict[str, str]:
    """
    Unpack a release, and return the environment in which a node runs it.

    The interfaces come from the current environment, since released ones never change.

    :param release: commit hash of the release.
    :param folder: directory to unpack into.
    """
    command = ['git', '-C', str(repository), 'archive', release, 'swarm_consensus']
    archive = subprocess.run(command, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip(f'the history of the repository is not here: {archive.stderr.decode()}')
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run(['tar', '-x', '-C', folder], input=archive.stdout, check=True)
    # Without PYTHONSAFEPATH, the test's working directory would take precedence.
    return {'PYTHONPATH': str(folder), 'PYTHONSAFEPATH': '1'}
