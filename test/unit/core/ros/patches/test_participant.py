"""A process destroys its participant safely while a discovery callback is running."""

import sys

from rclpy.utilities import get_rmw_implementation_identifier

# A C++ listener has one vtable per base class. The first vtable holds the discovery callbacks; the
# first call to one takes a second.
PROGRAM = """
import ctypes, gc, threading, time
from rclpy.node import Node
from swarm_consensus.core.ros.context import make_context
from swarm_consensus.core.ros.patches.participant import destroy_last_node, set_listener

running, returned = threading.Event(), threading.Event()

@ctypes.CFUNCTYPE(None)
def callback():
    if not running.is_set():
        running.set()
        time.sleep(1.0)
        returned.set()

first, other = (
    (ctypes.c_void_p * 64)(*[ctypes.cast(function, ctypes.c_void_p)] * 64)
    for function in (callback, ctypes.CDLL(None).getpid)
)
listener = (ctypes.c_void_p * 8)(*map(ctypes.addressof, [first] + [other] * 7))
node = Node('first', context=make_context())
if not set_listener(node, ctypes.addressof(listener)):
    print('another middleware')
    raise SystemExit
others = []
arriving = threading.Thread(target=lambda: others.append(Node('second', context=make_context())))
arriving.start()
running.wait()
destroy_last_node(node)
assert returned.is_set()
node.context.shutdown()
del node
gc.collect()
arriving.join()
destroy_last_node(others[0])
others[0].context.shutdown()
destroy_last_node(others[0])
print('ended')
"""


def test_the_last_node_waits_for_a_discovery_callback_and_ends(processes):
    process = processes.start([sys.executable, '-c', PROGRAM])
    assert process.wait() == 0
    fast_dds = 'fastrtps' in get_rmw_implementation_identifier()
    assert process.output == ('ended' if fast_dds else 'another middleware')
