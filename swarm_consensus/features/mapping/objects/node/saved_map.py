"""
Persistence of the object map across restarts.

It lets objects keep their IDs when all robots restart together. A separate thread writes the file,
because the disk may be slow.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
import json
import math
import os
from pathlib import Path

from swarm_consensus.core.storage.files import atomic_write
from swarm_consensus.features.mapping.objects.map.frames import MAP_FRAME, FrameName
from swarm_consensus.features.mapping.objects.map.identities import Remembered
from swarm_consensus.features.mapping.objects.map.pages import ID_MAX

FILE = 'objects.json'
# New objects are saved immediately; changed positions only after a delay.
MOVED_S, MOVED_M = 60.0, 0.1
LOOK_S = 1.0


class ObjectMemory:
    """
    One robot's object file, for the duration of one activation.

    :param warn: logs read and write errors; must be thread-safe.
    :ivar frame: the common frame that the objects are in.
    """

    def __init__(self, warn: Callable[[str], object]) -> None:
        self._warn = warn
        self._warned = ''
        self._path: Path | None = None
        self._saved: dict[int, Remembered] = {}
        self.frame = MAP_FRAME
        self._saved_s = self._looked_s = -MOVED_S
        self._writer = ThreadPoolExecutor(1, 'object_memory')

    def open(self, folder: Path) -> tuple[Remembered, ...]:
        """
        Load the objects saved by an earlier boot; return () if none are usable.

        A damaged file is renamed and kept.
        """
        path = folder / FILE
        try:
            known, self.frame = decode_objects(path.read_bytes())
        except FileNotFoundError:
            known = ()
        except OSError as error:
            known = ()
            self._warn(f'{path} cannot be read, so objects get new ids: {error.strerror}')
        except (ValueError, TypeError) as error:
            known = ()
            aside = path.with_suffix('.damaged')
            os.replace(path, aside)
            self._warn(
                f'{path} is damaged, so objects get new ids; it was moved to {aside}: {error}'
            )
        self._saved = {each.id: each for each in known}
        self._path = path
        return known

    def save(self, known: Sequence[Remembered], now_s: float, frame: FrameName = MAP_FRAME) -> None:
        """
        Save the known objects if they have changed enough.

        :param now_s: steady clock time.
        :param frame: common frame of the objects.
        """
        if self._path is None or now_s - self._looked_s < LOOK_S:
            return
        self._looked_s = now_s
        if frame == self.frame and not self._is_news(known, now_s):
            return
        self.frame = frame
        self._saved, self._saved_s = {each.id: each for each in known}, now_s
        self._writer.submit(self._write, self._path, tuple(known), frame)

    def close(self) -> None:
        """Wait for pending writes and stop the thread."""
        self._writer.shutdown()

    def _is_news(self, known: Sequence[Remembered], now_s: float) -> bool:
        before = [self._saved.get(each.id) for each in known]
        if any(
            old is None or old.label != each.label for old, each in zip(before, known, strict=True)
        ):
            return True
        return now_s - self._saved_s >= MOVED_S and any(
            old is not None and math.dist(old.position, each.position) > MOVED_M
            for old, each in zip(before, known, strict=True)
        )

    def _write(self, path: Path, known: tuple[Remembered, ...], frame: FrameName) -> None:
        try:
            with atomic_write(path) as file:
                file.write(_encoded(known, frame))
            self._warned = ''
        except OSError as error:
            # Warn once per error; the next change is still written.
            if str(error) != self._warned:
                self._warn(f'{path} cannot be written, so ids may be lost: {error.strerror}')
            self._warned = str(error)


def _encoded(known: Sequence[Remembered], frame: FrameName) -> bytes:
    rows = [[each.id, each.label, *(round(x, 3) for x in each.position)] for each in known]
    found = {'version': 1, 'frame': frame, 'objects': rows}
    return json.dumps(found, ensure_ascii=False).encode()


def decode_objects(data: bytes) -> tuple[tuple[Remembered, ...], FrameName]:
    """Parse the file contents; raise ValueError or TypeError if they are invalid."""
    found = json.loads(data)
    if not isinstance(found, dict) or found.get('version') != 1:
        raise ValueError('the format version of the saved map is not supported')
    known = []
    for number, label, *position in found['objects'] if 'objects' in found else ():
        x, y, z = map(float, position)
        if not (isinstance(number, int) and 0 < number <= ID_MAX and isinstance(label, str)):
            raise ValueError(f'there is no object {number!r}')
        if not all(map(math.isfinite, (x, y, z))):
            raise ValueError(f'object {number} has an invalid position')
        known.append(Remembered(number, label, (x, y, z)))
    founded_us, founder = found.get('frame', MAP_FRAME)
    if not (isinstance(founded_us, int) and founded_us >= 0 and isinstance(founder, str)):
        raise ValueError('the frame of the saved objects has no name')
    return tuple(known), (founded_us, founder)
