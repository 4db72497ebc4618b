"""
Declares each patch, and reads the variable that switches patches off.

The table of docs/patches.md is generated from these declarations. This module loads no ROS.
"""

from __future__ import annotations

from dataclasses import dataclass
import os

# Names of patches, separated by commas, or `all`. Child processes inherit it.
OFF_VARIABLE = 'SWARM_PATCHES_OFF'
_ALL = 'all'
_FAST_DDS = 'Fast DDS 3.2.2'
_RCLPY = 'rclpy 9.1.2'


class UnknownPatchError(Exception):
    """`OFF_VARIABLE` names a patch that does not exist."""


@dataclass(frozen=True, slots=True)
class Patch:
    """
    One change to rclpy, launch, the middleware or the allocator. The texts are Markdown.

    :param name: its name in `OFF_VARIABLE`.
    :param tested_on: the versions on which it has run, not those whose source was only read.
    :param report: the upstream report as a path on GitHub; '' if none is known.
    """

    name: str
    defect: str
    change: str
    when_off: str
    tested_on: str
    report: str = ''

    @property
    def is_enabled(self) -> bool:
        """Whether the user has left the patch on."""
        return _names_switched_off().isdisjoint((self.name, _ALL))


MACHINE_ID = Patch(
    'machine-id',
    defect='From 3.2 on, Fast DDS takes a host with the same `/etc/machine-id` for itself, and '
    'drops its addresses if the profile lists interfaces',
    change='**Overwrites 32 bytes in the memory of Fast DDS**, its copy of the id, with a hash of '
    "the host's addresses. Only with `network.interface`",
    when_off='Cloned hosts never connect. After an address change, restart all nodes of the robot',
    tested_on=_FAST_DDS,
    report='eProsima/Fast-DDS/issues/4879',
)
LISTENER_REMOVAL = Patch(
    'listener-removal',
    defect='In some builds of Fast DDS, destroying a participant during a discovery callback hangs',
    change='**Calls two C++ functions** by their mangled names, to remove the listener first',
    when_off='A command or client may hang at its exit. A node is ended by its exit deadline',
    tested_on=_FAST_DDS,
    report='eProsima/Fast-DDS/issues/6513',
)
WRITE_RETRIES = Patch(
    'write-retries',
    defect="A write fails while Fast DDS holds the writer's buffers to send them again",
    change="Replaces 12 methods of rclpy's native classes in our nodes. Any `RCLError` of a write "
    'then blocks the caller for up to 4 s of retries',
    when_off='On a busy machine, a node may exit with `cannot publish data`',
    tested_on=f'{_FAST_DDS}, {_RCLPY}',
)
PACKET_MARKS = Patch(
    'packet-marks',
    defect='DDS has no DSCP for each writer, and Zenoh has none for the peers that it discovers',
    change="Sets `IP_TOS` on the middleware's UDP sockets: with DDS, only while a frame is written",
    when_off='Frames have no [priority on Wi-Fi](wifi.md#priority-on-wi-fi)',
    tested_on=f'{_FAST_DDS}, {_RCLPY}, Zenoh 1.10.2',
    report='eclipse-cyclonedds/cyclonedds/issues/2225',
)
COROUTINE_PARKING = Patch(
    'coroutine-parking',
    defect='Executors poll waiting coroutines, which takes a whole core. Later versions lose an '
    'exception after an `await`',
    change='Extends the executors, and wraps the callbacks of our services',
    when_off="rclpy's plain `SingleThreadedExecutor` runs. It needs more CPU time, and a response "
    'can be a second late',
    tested_on=_RCLPY,
    report='ros2/rclpy/pull/1469',
)
EARLY_RESPONSES = Patch(
    'early-responses',
    defect='`EventsExecutor` misses a response that arrives while it adds the client',
    change='Takes such responses through private methods',
    when_off='The first call of a client may get no response',
    tested_on=_RCLPY,
)
PLACEHOLDER_NODES = Patch(
    'placeholder-nodes',
    defect='`EventsExecutor` with exactly one node crashes when a task raises an exception',
    change='Adds two objects that imitate empty nodes',
    when_off='A segmentation fault replaces the error message',
    tested_on=_RCLPY,
    report='ros2/rclpy/issues/1641',
)
WAITABLE_REMOVAL = Patch(
    'waitable-removal',
    defect='`EventsExecutor` crashes if it removes an action or a QoS event handler that has a '
    'queued event',
    change='Clears their callbacks through the C API of rcl, and delays the removal until the '
    'events have passed',
    when_off='A node can end with a segmentation fault when it closes an action or a topic',
    tested_on=_RCLPY,
    report='ros2/rclpy/issues/1644',
)
POLLING_SLEEP = Patch(
    'polling-sleep',
    defect='Your own `EventsExecutor` polls a coroutine that awaits a call of our client',
    change='Pauses that executor for up to 1 ms in each idle round',
    when_off='Your node takes a whole core while it waits',
    tested_on=_RCLPY,
    report='ros2/rclpy/pull/1469',
)
ACTION_CLIENT = Patch(
    'action-client',
    defect='An executor can use an `ActionClient` before it has its lock. The client also raises '
    'an error if two servers accept a goal together',
    change='A subclass sets the private `_lock` early, and logs that error',
    when_off='Either case stops the executor',
    tested_on=_RCLPY,
    report='ros2/rclpy/issues/1589',
)
CLOCK_RANGE = Patch(
    'clock-range',
    defect='rclpy raises an error for a negative or very large time on `/clock`',
    change="Wraps rclpy's own callback in our nodes, to drop such times",
    when_off='Such a message stops a node with `use_sim_time`',
    tested_on=_RCLPY,
)
EMPTY_LISTS = Patch(
    'empty-lists',
    defect='rclpy cannot declare a read-only parameter whose value is an empty list',
    change="Writes the value to the node's private `_parameters`",
    when_off='`ros2 param dump` prints nothing for the node',
    tested_on=_RCLPY,
)
HIDDEN_SUBSCRIPTION = Patch(
    'hidden-subscription',
    defect='rclpy has no subscription without a callback, and Nav2 sends feedback at 100 Hz',
    change="Removes that subscription from the node's private `_subscriptions`, and polls it",
    when_off='Driving needs more CPU time',
    tested_on=_RCLPY,
)
IMAGE_BUFFERS = Patch(
    'image-buffers',
    defect="glibc returns the pages of rclpy's buffers to the kernel after each camera image",
    change='Calls `mallopt` in a process whose model reads images. Each heap then keeps up to '
    '64 MiB of freed memory',
    when_off='A large image needs more CPU time',
    tested_on=f'{_RCLPY}, glibc 2.36',
)
RECEIVE_BUFFERS = Patch(
    'receive-buffers',
    defect='The UDP receive buffers of DDS are by default smaller than a raw image',
    change='If `inference_node` misses frames, raises `SO_RCVBUF` of the sockets that drop '
    'datagrams to 16 MiB, or at most `net.core.rmem_max`',
    when_off='[Large images](sensors.md#large-messages) over UDP need a DDS profile that sets the '
    'size',
    tested_on=_FAST_DDS,
)
LOOPBACK_SOCKETS = Patch(
    'loopback-sockets',
    defect='Cyclone DDS, and the sockets with which Zenoh scouts and connects, receive on all '
    'interfaces even if they are restricted to loopback',
    change='Sets `SO_BINDTODEVICE` on these sockets. For Cyclone DDS, it wraps the constructor of '
    "rclpy's native node",
    when_off='Other hosts can send to a swarm on loopback',
    tested_on=f'{_RCLPY}, Cyclone DDS 11.0.1 without ROS, Zenoh 1.10.2',
)
NO_PARAMETER_EVENTS = Patch(
    'no-parameter-events',
    defect='Each rclpy node creates a publisher for `/parameter_events`',
    change='Gives the node of the private link a placeholder instead',
    when_off='Each robot announces one more endpoint to the others',
    tested_on=_RCLPY,
)
LAZY_INTERFACES = Patch(
    'lazy-interfaces',
    defect='A package of messages imports all its types, and the code generator',
    change='Replaces `std_msgs.msg` and six more packages in `sys.modules` by lazy ones, and hides '
    'the generator during one import',
    when_off='Each node needs more memory',
    tested_on=_RCLPY,
)
LAUNCH_COMMANDS = Patch(
    'launch-commands',
    defect='launch cannot change single nodes of an included file',
    change='Our [launch files for Nav2](nav2.md) rewrite the command lines before the processes '
    'start',
    when_off='These files refuse to start. [Configure Nav2 yourself](nav2.md)',
    tested_on='launch 3.7.1',
)
PATCHES = tuple(patch for patch in tuple(globals().values()) if isinstance(patch, Patch))


def check_patch_names() -> None:
    """Raise UnknownPatchError if `OFF_VARIABLE` has an unknown name."""
    names = [_ALL, *(patch.name for patch in PATCHES)]
    if unknown := _names_switched_off().difference(names):
        raise UnknownPatchError(
            f'{OFF_VARIABLE} names the unknown patch {min(unknown)!r}; '
            f'the names are {", ".join(names)}'
        )


def _names_switched_off() -> set[str]:
    return set(os.environ.get(OFF_VARIABLE, '').replace(',', ' ').split())
