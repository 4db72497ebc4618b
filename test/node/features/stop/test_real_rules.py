"""The nodes that a rule starts act on the answers of a real consensus_node."""

from geometry_msgs.msg import TransformStamped, Twist
from rclpy.qos import DurabilityPolicy, QoSProfile
from std_msgs.msg import Bool
from swarm_testing.node_probe import NodeProbe
from swarm_testing.robot_processes import RobotProcesses
from tf2_msgs.msg import TFMessage

from swarm_consensus.msg import Belief, StopState

LATCHED = QoSProfile(depth=1, durability=DurabilityPolicy.TRANSIENT_LOCAL)
FILE = """
swarm: rules
robots: 1
subjects:
  door: {labels: [open, closed], level: fused}
  crossing: {detect: person, zone: [[4, -1], [7, -1], [7, 1], [4, 1]]}
inference: [{model: package://swarm_consensus/models/object_detector.onnx}]
velocity_gate: {silence: 0}
rules:
  door: {unless: open, speed: 0, unanswered: 0.5, topic: door_lock}
  crossing: {unless: absent, speed: 0.25, within: 1}
"""


def test_gate_slows_and_holds_and_the_topic_locks_without_consensus_node(processes, tmp_path):
    swarm = RobotProcesses.from_text(processes, tmp_path, FILE)
    for node in ('consensus_node', 'velocity_gate', 'rule_topics'):
        swarm.start(f'robot_1/{node}')
    with NodeProbe('/robot_1') as robot:
        base, locks = robot.collect(Twist, 'cmd_vel'), robot.collect(Bool, 'door_lock')
        states = robot.collect(StopState, 'stop_state', LATCHED)
        controller, beliefs = (
            robot.publisher(Twist, 'cmd_vel_in'),
            robot.publisher(Belief, 'belief'),
        )
        transforms = robot.publisher(TFMessage, '/tf')
        command, pose = Twist(), TransformStamped(child_frame_id='base_link')
        command.linear.x, command.angular.z = 1.0, 0.5
        pose.header.frame_id = 'map'

        def drives_at(speed_mps, x_m=None, door=(), is_locked=True):
            def step():
                stamp = robot.node.get_clock().now().to_msg()
                if x_m is not None:
                    pose.header.stamp, pose.transform.translation.x = stamp, x_m
                    transforms.publish(TFMessage(transforms=[pose]))
                if door:
                    belief = Belief(subject='door', labels=['open', 'closed'], log_likelihood=door)
                    belief.header.stamp = stamp
                    beliefs.publish(belief)
                controller.publish(command)
                robot.turn(0.05)
                sent = [(each.linear.x, each.angular.z) for each in base[-1:]]
                return sent == [(speed_mps, speed_mps / 2)] and locks[-1:] == [Bool(data=is_locked)]

            robot.wait_for(step)

        drives_at(0.25)
        drives_at(0.5, x_m=0.0)
        drives_at(0.0, x_m=0.0, door=[-9.0, 0.0])
        robot.wait_for(lambda: "door is 'closed'" in states[-1].reason)
        drives_at(0.25, x_m=3.5, door=[0.0, -9.0], is_locked=False)
        drives_at(1.0, x_m=0.0, door=[0.0, -9.0], is_locked=False)
        swarm.kill(['robot_1/consensus_node'])
        drives_at(0.5, x_m=0.0)
