"""
Access to robot cameras: image topics in a robot's namespace or subscribed to by its nodes.

Each subscription lasts for one image, so an idle camera causes no network traffic.
"""

from __future__ import annotations

from collections.abc import Iterable
import time

from rclpy.node import Node, NodeNameNonExistentError
from sensor_msgs.msg import CompressedImage, Image

from swarm_consensus.core.base.problems import Problems
from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.api.asyncio_base_client import AsyncioBaseClient
from swarm_consensus.core.client.discovery import discovered_namespaces
from swarm_consensus.core.client.loops import Loop
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited
from swarm_consensus.core.ros.cdr import ORDERS, CdrReader
from swarm_consensus.core.ros.definitions import type_name
from swarm_consensus.core.ros.matched_subscription import MatchedSubscription
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.features.agents.images import jpeg
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.node.image_messages import pixels_from_serialized
from swarm_consensus.inference.pixels import Pixels

COMPRESSED = '/compressed'
# Compressed depth data is not a regular image format.
NO_PICTURES = ('/compressedDepth',)
# Rank these topics last: the default camera should show the robot's normal view.
LAST = ('depth', 'detections_image')
# Timeout for discovering a robot's topics.
FIND_S = 5.0
LOOK_S = 0.05


class CameraError(Exception):
    """The camera does not exist or sent no image; the message is for users and models."""

    @property
    def reason(self) -> str:
        """The message without the keyword in capitals with which it begins."""
        return str(self).partition(': ')[2]


class MissingCameraError(CameraError):
    """The robot or the camera does not exist."""


class CameraRefusedError(CameraError):
    """The station lacks the right `look`."""


@value
class Shot:
    """
    An image as received from a camera.

    :param robot: robot namespace, without the leading slash.
    :param camera: topic name relative to the namespace, without `/compressed`.
    :param others: the robot's other cameras.
    :param data: the serialized message.
    """

    robot: str
    camera: str
    others: tuple[str, ...]
    kind: type
    data: bytes

    def pixels(self) -> Pixels:
        """
        Decode the image.

        :raises FrameError: the image cannot be decoded.
        """
        return pixels_from_serialized(self.kind, self.data)

    def jpeg(self, side_max: int) -> tuple[bytes, int]:
        """
        Return the image as JPEG, and its stamp in ns.

        :raises CameraError: the image cannot be decoded.
        """
        try:
            image, _ = jpeg(self.pixels(), side_max)
        except FrameError as error:
            raise CameraError(f'NO PICTURE: {self.camera} cannot be read: {error}') from None
        return image, CdrReader(self.data, ORDERS[self.data[:2]]).stamp_ns()


class Cameras(ClientMethods):
    """The cameras that a client can reach."""

    def look(self, robot: str, camera: str, timeout: float) -> PollingFuture[Shot]:
        """
        Return the next image from a camera.

        :param robot: robot name; '' selects the client's robot.
        :param camera: camera name; '' selects the first camera.
        :param timeout: time to wait for the image, s.
        :raises CameraError: when awaited.
        """
        return self._run_coroutine(_look, robot, camera, timeout)


class AsyncioCameras(Twin):
    """`Cameras` for asyncio programs."""

    look = awaited(Cameras.look)


def cameras_of(swarm: AsyncioBaseClient) -> AsyncioCameras:
    """Return the cameras that a client can reach."""
    return AsyncioCameras(swarm._bridge, lambda client: Cameras(client._connection))


async def _look(cameras: Cameras, loop: Loop, robot: str, camera: str, timeout: float) -> Shot:
    node, group = cameras._connection.node, cameras._connection.group
    namespace = f'/{robot.strip("/")}' if robot else cameras._connection.namespace
    found: dict[str, str] = {}
    deadline = time.monotonic() + FIND_S
    while not found or (camera and camera not in found):
        if time.monotonic() > deadline:
            raise MissingCameraError(_missing(node, namespace, camera, found))
        found = cameras_of_robot(namespace, _published(node), _heard(node, namespace))
        await loop.sleep(LOOK_S)
    camera = camera or next(iter(found))
    came: list[tuple[type, bytes]] = []
    problems = Problems()
    subscription = MatchedSubscription(
        node,
        found[camera],
        (CompressedImage if found[camera].endswith(COMPRESSED) else Image,),
        lambda kind, data: came.append((kind, bytes(data))),
        problems,
        group,
    )
    refusals: list[Exception] = []
    unwatch = cameras._connection.topics.refusals.watch(found[camera], refusals.append)
    try:
        deadline = time.monotonic() + timeout
        while not came:
            if refusals:
                raise CameraRefusedError(f'REFUSED: {refusals[0]}')
            if time.monotonic() > deadline:
                raise CameraError(
                    f'NO PICTURE: {found[camera]} is there, but sent none within {timeout:g} s'
                )
            subscription.look_for_publisher()
            await loop.sleep(LOOK_S)
    finally:
        unwatch()
        subscription.destroy()
    others = tuple(each for each in found if each != camera)
    return Shot(namespace.strip('/'), camera, others, *came[0])


def cameras_of_robot(
    namespace: str, topics: Iterable[tuple[str, str]], heard: Iterable[str]
) -> dict[str, str]:
    """
    Return a robot's image topics by camera name, best first.

    :param topics: names and types of the topics that have a publisher.
    :param heard: topics that the robot's nodes subscribe to; drivers may use any namespace.
    """
    found: dict[str, str] = {}
    kinds = {type_name(Image), type_name(CompressedImage)}
    own = f'{namespace.rstrip("/")}/'
    known = {topic.removesuffix(COMPRESSED) for topic in heard}
    for topic, kind in sorted(topics):
        camera = topic.removesuffix(COMPRESSED)
        if kind not in kinds or topic.endswith(NO_PICTURES):
            continue
        if topic.startswith(own) or camera in known:
            # The compressed topic sorts after the raw one and replaces it, using a tenth of the
            # bandwidth.
            found[camera.removeprefix(own)] = topic

    def rank(camera: str) -> tuple[bool, bool, bool]:
        return (
            any(word in camera for word in LAST),
            not found[camera].startswith(own),
            own + camera not in known,
        )

    return {camera: found[camera] for camera in sorted(found, key=rank)}


def _heard(node: Node, namespace: str) -> set[str]:
    heard = set()
    for name, where in node.get_node_names_and_namespaces():
        if where == namespace:
            try:
                topics = node.get_subscriber_names_and_types_by_node(name, where)
            except NodeNameNonExistentError:
                continue  # the node has exited
            heard |= {topic for topic, _ in topics}
    return heard


def _published(node: Node) -> list[tuple[str, str]]:
    return [
        (topic, kind)
        for topic, kinds in node.get_topic_names_and_types()
        for kind in kinds
        if node.count_publishers(topic)
    ]


def _missing(node: Node, namespace: str, camera: str, found: Iterable[str]) -> str:
    robots = discovered_namespaces(node)
    robot = namespace.strip('/')
    if namespace not in robots and not found:
        there = ', '.join(each.strip('/') for each in robots)
        return f"NO SUCH ROBOT: '{robot}' is not there; there are {there or 'none'}"
    if not found:
        return f"NO CAMERA: '{robot}' publishes no images"
    return f"NO SUCH CAMERA: '{robot}' has no '{camera}'; it has {', '.join(found)}"
