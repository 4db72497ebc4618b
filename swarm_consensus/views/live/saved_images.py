"""Saves the images behind a decision, for `swarm decide --images`."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from pathlib import Path
import sys
from typing import TYPE_CHECKING
from urllib.parse import quote

from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.features.thumbnails.client import ImageQuery, ThumbnailError, thumbnails_of
from swarm_consensus.views.evidence.explanation import Explanation, Testimony

if TYPE_CHECKING:
    from swarm_consensus.client import AsyncioSwarmClient, Decision

# The images that are read at the same time.
READS_MAX = 6


async def save_images(
    client: AsyncioSwarmClient,
    why: Explanation,
    decision: Decision,
    namespaces: Mapping[str, str],
    directory: Path,
) -> None:
    """
    Save each robot's image, and report it on stderr, since stdout may hold JSON.

    :raises ValueError: a file cannot be written.
    """
    origin = why.origin
    if origin is None:
        print('no images: this answer has no recorded beliefs about labels', file=sys.stderr)
        return
    recorder = namespaces.get(origin.robot, origin.robot)

    async def save(vote: Testimony) -> str:
        robot = namespaces.get(vote.robot, vote.robot)
        query = ImageQuery(robot, origin.subject, vote.label, recorder, origin.time_s)
        try:
            image = await thumbnails_of(client).read(query)
        except ThumbnailError as error:
            return f'{vote.robot}: no image: {error}'
        name = f'{decision.subject}-{decision.revision}-{vote.robot}.jpg'
        path = directory / quote(name, safe='')
        try:
            directory.mkdir(parents=True, exist_ok=True)
            path.write_bytes(image.jpeg)
        except OSError as error:
            raise ValueError(f'cannot write {path}: {error.strerror}') from None
        return f'{vote.robot}: {path}, from {image.lead:.1f} s before the decision'

    for first in range(0, len(why.testimonies), READS_MAX):
        for text in await asyncio.gather(*map(save, why.testimonies[first : first + READS_MAX])):
            print(escaped(text), file=sys.stderr)
