"""
A behaviour node that acts on the swarm's decisions about signs and reports its actions.

Run it in a robot's namespace, alongside its consensus_node:

    python -m swarm_consensus.examples.behaviour_node --ros-args -r __ns:=/robot_1

It publishes its actions as text on `behaviour`. The important lines are in `__init__` and
`on_sign`; every response from the swarm is a `Decision` with a level and a status.
"""

from __future__ import annotations

import rclpy
from rclpy.executors import ExternalShutdownException
from rclpy.node import Node
from std_msgs.msg import String

from swarm_consensus.client import Decision, Status, SwarmClient


class BehaviourNode(Node):
    """Node that obeys the sign that the swarm agrees on and claims the object."""

    def __init__(self) -> None:
        super().__init__('behaviour')
        self.behaviour = self.create_publisher(String, 'behaviour', 10)
        self.swarm = SwarmClient(self)
        self.swarm.on_decision('sign', self.on_sign)

    async def on_sign(self, decision: Decision) -> None:
        """Act on a decision. This is a coroutine because it makes a proposal of its own."""
        if decision.expired:
            # With `expires_after`: no robot may go on acting on the last sign.
            self.behaviour.publish(String(data=f'{decision.subject}: expired'))
        if decision.status is not Status.DECIDED:
            # LOW_CONFIDENCE is the best guess at the deadline; a firm answer replaces it.
            return
        self.behaviour.publish(String(data=f'{decision.subject}: {decision.choice}'))
        # Every robot may try; the log accepts only the first claim.
        claim = await self.swarm.propose(
            f'owner/{decision.subject}', self.get_namespace(), expected_revision=0
        )
        mine = claim.answered and claim.choice == self.get_namespace()
        self.behaviour.publish(
            String(data=f'{decision.subject}: {"mine" if mine else f"of {claim.choice}"}')
        )


def main() -> None:
    """Run the node until shutdown."""
    rclpy.init()
    node = BehaviourNode()
    try:
        rclpy.spin(node)
    except (KeyboardInterrupt, ExternalShutdownException):
        pass
    finally:
        node.swarm.close()
        node.destroy_node()
        rclpy.try_shutdown()


if __name__ == '__main__':
    main()
