"""The sources of an earlier release, from the history of this repository."""

from __future__ import annotations

import io
from pathlib import Path
import subprocess
import tarfile

import pytest

# The first release, whose formats on the wire and on disk are format 1.
FIRST_RELEASE = '6c2e354'
# Format 12.
SECOND_RELEASE = '84d5733'


def sources_of(release: str, repository: Path, folder: Path) -> dict[str, str]:
    """
    Unpack a release, and return the environment in which a node runs it.

    The interfaces are those of this environment: released ones never change.

    :param release: commit.
    :param folder: where it is put.
    """
    command = ['git', '-C', str(repository), 'archive', release, 'swarm_consensus']
    archive = subprocess.run(command, capture_output=True, check=False)
    if archive.returncode:
        pytest.skip(f'the history of the repository is not here: {archive.stderr.decode()}')
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as tar:
        tar.extractall(folder, filter='data')
    # Without the second one, the folder in which the test runs would go first.
    return {'PYTHONPATH': str(folder), 'PYTHONSAFEPATH': '1'}
