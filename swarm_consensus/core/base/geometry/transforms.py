"""
The frame tree from /tf and /tf_static, with transform lookup by time.

It behaves like tf2: a static frame is valid at all times, a dynamic one between its stamps, and a
frame may change its parent. Unlike tf2, it rejects lookups through conflicting transforms and
detects when time restarts.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
import difflib
from functools import lru_cache
import math

from swarm_consensus.core.base.geometry.frame_history import (
    NOISE_M,
    NOISE_RAD,
    Conflict,
    FrameHistory,
    Sample,
)
from swarm_consensus.core.base.geometry.rigid import IDENTITY, Quaternion, Transform
from swarm_consensus.core.base.geometry.types import Vector
from swarm_consensus.core.base.problems import PerceptionError

# Detections may be 30 s old, and localizers future-date their transforms.
WINDOW_S = 35.0
SAMPLES_MAX = 2_000  # per frame
FRAMES_MAX = 2_000
# Coordinate limit of tasks and objects; much larger values overflow when squared.
TRANSLATION_MAX_M = 1e9
# How far the square of a quaternion's length may be from 1, as in tf2.
LENGTH_TOLERANCE = 0.01
# Robot base frames with z up, preferring the one on the ground (REP 105 and 120).
BASE_FRAMES = ('base_footprint', 'base_link')


class NoTransformError(PerceptionError):
    """
    No transform between two frames is available at the requested time.

    :param awaited: frames whose next transform could resolve the error; empty if waiting cannot
        help.
    """

    def __init__(self, text: str, awaited: Iterable[str] = ()) -> None:
        super().__init__('no_transform', text)
        self.awaited = frozenset(awaited)


class TransformBuffer:
    """
    Buffer of recent transforms.

    :param window_s: how much history is kept for dynamic frames.
    :param samples_max: maximum transforms per frame; at high rates, older ones are thinned out.
    :ivar topics: the topics that feed it, for error messages.
    """

    def __init__(self, window_s: float = WINDOW_S, samples_max: int = SAMPLES_MAX) -> None:
        self._window_ns = round(window_s * 1e9)
        self._samples_max = samples_max
        self._links: dict[str, FrameHistory] = {}
        self.topics = '/tf and /tf_static'

    def add(
        self,
        parent: str,
        child: str,
        stamp_ns: int,
        translation: Vector,
        rotation: Quaternion,
        static: bool = False,
    ) -> bool:
        """
        Add one transform from /tf or /tf_static.

        :param rotation: x, y, z, w.
        :returns: whether it replaces a different static transform.
        :raises PerceptionError: the transform is invalid or does not fit the tree, and is ignored.
        """
        # Strip the leading slash that drivers ported from ROS 1 use.
        parent = parent.lstrip('/')
        child = child.lstrip('/')
        square = sum(each * each for each in rotation)
        is_near = all(abs(each) <= TRANSLATION_MAX_M for each in translation)
        if not (is_near and abs(square - 1.0) <= LENGTH_TOLERANCE):
            raise _bad(
                f'the transform {parent} -> {child} is invalid: translation {list(translation)}, '
                f'quaternion {list(rotation)}'
            )
        length = math.sqrt(square)
        x, y, z, w = (each / length for each in rotation)
        sample = Sample(parent, translation, (x, y, z, w))
        link = self._links.get(child)
        if link is None or link.newest.parent != parent:
            self._check_parent(parent, child)
        replaces = link is not None and link.static and link.newest.difference(sample) > 1.0
        if link is None or link.static != static:
            link = FrameHistory(static, self._window_ns, self._samples_max)
            self._links[child] = link
        link.add(stamp_ns, sample)
        return replaces

    def forget(self, unwanted: Callable[[str, bool], bool]) -> None:
        """Drop the transforms of frames, selected by their name and whether they are static."""
        self._links = {
            frame: link for frame, link in self._links.items() if not unwanted(frame, link.static)
        }

    def lookup(self, target: str, source: str, stamp_ns: int) -> Transform:
        """
        Return the transform from `source` to `target` at a given time.

        :raises NoTransformError: a transform is missing; the message names it.
        :raises PerceptionError: transforms between the two frames conflict.
        """
        target = target.lstrip('/')
        source = source.lstrip('/')
        if target == source:
            return IDENTITY
        title = f'no transform from {source} to {target}'
        up = self.path_to_root(source, stamp_ns)
        down = self.path_to_root(target, stamp_ns)
        if up[-1] != down[-1]:
            # A frame that alternates between two parents is in the wrong tree half of the time.
            for frame in (*up[:-1], *down[:-1]):
                conflict = self._links[frame].conflict_at(stamp_ns)
                if conflict is not None and conflict.poses[0].parent != conflict.poses[1].parent:
                    self._raise_conflict(frame, conflict, IDENTITY)
            raise NoTransformError(
                f'{title}: {self._explain_disconnection(up, down)}', {up[-1], down[-1]}
            )
        # Both paths end at the root; skip the part they share.
        while len(up) > 1 and len(down) > 1 and up[-2] == down[-2]:
            up.pop()
            down.pop()
        title += f' at {stamp_ns / 1e9:.3f}'
        there = self._compose_chain(up[:-1], stamp_ns, title)
        back = self._compose_chain(down[:-1], stamp_ns, title)
        return back.inverse().after(there)

    def newest_ns(self, frames: Iterable[str]) -> int | None:
        """
        Return the latest time at which all the frames' transforms are known.

        :returns: the time, or None if none of the frames is dynamic.
        """
        links = [self._links[frame] for frame in frames if frame in self._links]
        return min((link.stamps[-1] for link in links if not link.static), default=None)

    def path_to_root(self, frame: str, stamp_ns: int | None = None) -> list[str]:
        """Return a frame and its ancestors up to the root, at a given or the latest time."""
        found = [frame]
        while (link := self._links.get(found[-1])) is not None:
            parent = link.newest.parent if stamp_ns is None else link.parent_at(stamp_ns)
            if parent in found:
                break  # while a tree is rearranged, old and new parents can form a cycle
            found.append(parent)
        return found

    def nearest_frames(self, frame: str) -> str:
        """Return a hint to append to a message: the known frames most like an unknown one."""
        known = {*self._links, *(link.newest.parent for link in self._links.values())}
        return f'; the nearest frames are {_nearest(frame, frozenset(known))}' if known else ''

    def _check_parent(self, parent: str, child: str) -> None:
        """Check that a frame can be added to the tree or moved to another parent."""
        if not parent or not child:
            raise _bad(f'a transform {parent!r} -> {child!r} has an empty frame name')
        above = self.path_to_root(parent)
        if child in above:
            circle = [*reversed(above[: above.index(child) + 1]), child]
            raise _bad(f'the transforms form a cycle: {" -> ".join(circle)}')
        if child not in self._links and len(self._links) >= FRAMES_MAX:
            raise _bad(f'frame {child} is ignored: the limit of {FRAMES_MAX} frames is reached')

    def _compose_chain(self, frames: Sequence[str], stamp_ns: int, title: str) -> Transform:
        """Return the transform from the first frame to the parent of the last."""
        result = IDENTITY
        for frame in frames:
            link = self._links[frame]
            if (conflict := link.conflict_at(stamp_ns)) is not None:
                self._raise_conflict(frame, conflict, result)
            step = link.at(stamp_ns)
            if step is None:
                newest = link.stamps[-1]
                oldest = link.stamps[0]
                if stamp_ns > newest:
                    which = 'newest'
                    by_ns = stamp_ns - newest
                    how = 'older'
                else:
                    which = 'oldest'
                    by_ns = oldest - stamp_ns
                    how = 'newer'
                raise NoTransformError(
                    f'{title}: the {which} of {link.parent_at(stamp_ns)} -> {frame} is '
                    f'{by_ns / 1e9:.3g} s {how}, on {self.topics}',
                    {frame} if stamp_ns > newest else (),
                )
            result = step.transform().after(result)
        return result

    def _raise_conflict(self, frame: str, conflict: Conflict, below: Transform) -> None:
        """
        Raise the error for a conflict, unless it barely moves the requested frame.

        Far from the origin of `odom`, noise in the heading of map -> odom swings its translation by
        metres, while the robot stays in place.

        :param below: pose of the requested frame in `frame`.
        """
        one, two = conflict.poses
        if one.parent != two.parent:
            what = f'{frame} has two parents, {" and ".join(sorted((one.parent, two.parent)))}'
        else:
            here, there = (each.transform().apply(below.translation) for each in (one, two))
            distance = math.dist(here, there)
            angle = one.angle_to(two)
            if distance <= NOISE_M and angle <= NOISE_RAD:
                return
            what = (
                f'{one.parent} -> {frame} jumps back and forth by {distance:.2f} m and '
                f'{math.degrees(angle):.0f} degrees'
            )
        raise PerceptionError(
            'conflicting_transforms',
            f'the transforms on {self.topics} contradict each other: {what}. Only one node may '
            'publish a frame: give each robot its own tf topics, or a prefix for its frames',
        )

    def _explain_disconnection(self, up: Sequence[str], down: Sequence[str]) -> str:
        """Explain why two frames, given with their ancestors, are not in the same tree."""
        parents = {link.newest.parent for link in self._links.values()}
        unknown = [chain[0] for chain in (up, down) if len(chain) == 1 and chain[0] not in parents]
        if unknown:
            hint = self.nearest_frames(unknown[0])
            return f'no transform was received for {" and ".join(unknown)} on {self.topics}{hint}'
        return (
            f'they are in two trees, below {up[-1]} and {down[-1]}, and no transform on '
            f'{self.topics} connects them'
        )


def is_named(frame: str, name: str) -> bool:
    """Return whether a frame has a given REP 105 name, with or without a robot prefix."""
    return frame == name or frame.endswith((f'/{name}', f'_{name}'))


# Cached, since a missing frame is looked up for each detection.
@lru_cache(maxsize=16)
def _nearest(frame: str, known: frozenset[str]) -> str:
    return ', '.join(difflib.get_close_matches(frame, sorted(known), 3, 0.0))


def _bad(text: str) -> PerceptionError:
    return PerceptionError('bad_transforms', text)


class StampAge:
    """The age of the newest stamp of a source. A stamp from a clock that runs ahead also ages."""

    def __init__(self) -> None:
        self._stamp_ns = 0
        self._first_seen_ns = 0

    def age_ns(self, now_ns: int, stamp_ns: int) -> int:
        """Return the age, given the newest stamp."""
        if stamp_ns != self._stamp_ns:
            self._stamp_ns = stamp_ns
            self._first_seen_ns = now_ns
        return max(now_ns - min(stamp_ns, self._first_seen_ns), 0)


def base_frames(robot: str, base_frame: str) -> tuple[str, ...]:
    """Return the frames that may be the robot's base, the preferred one first."""
    if base_frame:
        return (base_frame.lstrip('/'),)
    prefixed = (f'{robot}/{name}' for name in BASE_FRAMES)
    return (*prefixed, *BASE_FRAMES)
