"""The ROS interface of a `Nav2Model`: `navigate_to_pose`, `follow_path` and the lifecycle."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable
import math
import threading
from typing import Any

from geometry_msgs.msg import PoseStamped
from lifecycle_msgs.msg import State, Transition, TransitionEvent
from lifecycle_msgs.srv import ChangeState, GetState
from nav2_msgs.action import FollowPath, NavigateToPose
from nav2_msgs.msg import SpeedLimit
from rclpy.action import ActionServer, CancelResponse, GoalResponse
from rclpy.node import Node

from swarm_consensus.core.base.geometry.rigid import quaternion_yaw
from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.features.fleet.driving.protocol.nav2_codes import Nav2Code
from swarm_consensus.simulation.nav2.course import Velocity
from swarm_consensus.simulation.nav2.model import GoalEnd, Nav2Model, Nav2Result, Nav2State

FEEDBACK_HZ = 100.0
# After a shutdown the action remains for this long, so that it can deliver its last result.
LINGER_S = 0.3
_STATES = {
    Nav2State.ACTIVE: State(id=State.PRIMARY_STATE_ACTIVE, label='active'),
    Nav2State.INACTIVE: State(id=State.PRIMARY_STATE_INACTIVE, label='inactive'),
}


class Nav2Server:
    """
    Serves one robot's model. `step` and `publish_feedback` may run outside the executor.

    :param prefix: the robot's namespace with a trailing slash, or '' for that of the node.
    :param frame: required frame of the goals; '' accepts any frame.
    """

    def __init__(self, node: Node, prefix: str, model: Nav2Model, frame: str = '') -> None:
        self.model = model
        self._node = node
        self._prefix = prefix
        self._frame = frame
        self._lock = threading.RLock()
        self._handles: dict[Hashable, Any] = {}
        self._feedback = NavigateToPose.Feedback()
        self._feedback.current_pose.header.frame_id = frame
        self._now_s = 0.0
        # The last step at which the model was not DOWN.
        self._up_s = 0.0
        # The state that the ROS entities show; `sync` takes it from the model.
        self._state = Nav2State.DOWN
        self._actions: list[ActionServer] = []
        self.sync()

    def step(self, now_s: float) -> Velocity | None:
        """Advance the model and return its velocity."""
        with self._lock:
            self._now_s = now_s
            handle = self._handles.get(self.model.goal)
            if handle is not None and handle.is_cancel_requested:
                self.model.cancel(self.model.goal)
            velocity = self.model.step(now_s)
            if results := self.model.take_results():
                self._later(self._finish, results)
            elif handle is not None and velocity is not None and self.model.following:
                handle.publish_feedback(self._path_feedback(velocity))
            up = self.model.state is not Nav2State.DOWN
            if up:
                self._up_s = now_s
            if self.model.state is not self._state and (up or now_s > self._up_s + LINGER_S):
                self._later(self.sync)
            return velocity

    def _path_feedback(self, velocity: Velocity) -> FollowPath.Feedback:
        feedback = FollowPath.Feedback()
        # Lyrical has moved these fields into `tracking_feedback`, which stays empty.
        if hasattr(feedback, 'speed'):
            speed_mps, _ = velocity
            feedback.distance_to_goal = float(self.model.left_m)
            feedback.speed = float(speed_mps)
        return feedback

    def publish_feedback(self, pose: Pose) -> None:
        """Publish the feedback of the active `navigate_to_pose` goal, if there is one."""
        with self._lock:
            handle = self._handles.get(self.model.goal)
            if handle is not None and not self.model.following:
                position = self._feedback.current_pose.pose.position
                position.x, position.y, _ = map(float, pose)
                self._feedback.distance_remaining = float(self.model.left_m)
                self._feedback.number_of_recoveries = self.model.recoveries
                handle.publish_feedback(self._feedback)

    def destroy(self) -> None:
        """Destroy the ROS entities."""
        self.model.shut_down()
        self.sync()

    def sync(self) -> None:
        """Adopt the model's state: create or destroy the entities, and publish the transition."""
        with self._lock:
            before = self._state
            self._state = self.model.state
            if self._state is not Nav2State.DOWN and not self._actions:
                self._create_entities()
            elif self._state is Nav2State.DOWN and self._actions:
                self._destroy_entities()
            if self._state is not before and self._state in _STATES:
                event = TransitionEvent(
                    start_state=_STATES.get(before, State()), goal_state=_STATES[self._state]
                )
                self._events.publish(event)

    def _on_limit(self, message: SpeedLimit) -> None:
        with self._lock:
            self.model.limit_speed(message.speed_limit, percentage=message.percentage)

    def _destroy_entities(self) -> None:
        self._handles.clear()
        while self._actions:
            self._actions.pop().destroy()
        self._node.destroy_publisher(self._events)
        self._node.destroy_subscription(self._limits)
        for service in self._services:
            # The executor may have taken a request that it has not answered yet.
            service.send_response = lambda *_: None
            self._node.destroy_service(service)

    def _create_entities(self) -> None:
        node = self._node
        name = f'{self._prefix}bt_navigator'
        self._events = node.create_publisher(TransitionEvent, f'{name}/transition_event', 10)
        topic = f'{self._prefix}speed_limit'
        self._limits = node.create_subscription(SpeedLimit, topic, self._on_limit, 10)
        self._services = (
            node.create_service(GetState, f'{name}/get_state', self._get_state),
            node.create_service(ChangeState, f'{name}/change_state', self._change_state),
            node.create_service(
                GetState, f'{self._prefix}controller_server/get_state', self._get_state
            ),
        )
        self._actions = [
            self._action_server(NavigateToPose, 'navigate_to_pose', self._admit, self._accepted),
            self._action_server(FollowPath, 'follow_path', self._admit_path, self._accepted_path),
        ]

    def _action_server(
        self,
        kind: Any,
        name: str,
        admit: Callable[[Any], GoalResponse],
        accepted: Callable[[Any], None],
    ) -> ActionServer:
        return ActionServer(
            self._node,
            kind,
            self._prefix + name,
            lambda handle: None,  # `_finish` replaces it
            goal_callback=admit,
            handle_accepted_callback=accepted,
            cancel_callback=lambda handle: CancelResponse.ACCEPT,
        )

    def _later(self, *call: Any) -> None:
        """Run a function with its arguments in the executor's thread."""
        if self._node.executor is not None:
            self._node.executor.create_task(*call)

    def _get_state(self, request: Any, response: Any) -> Any:
        response.current_state = _STATES.get(self.model.state, State())
        return response

    def _change_state(self, request: Any, response: Any) -> Any:
        transition = request.transition.id
        response.success = True
        with self._lock:
            state = self.model.state
            if state is Nav2State.ACTIVE and transition == Transition.TRANSITION_DEACTIVATE:
                self.model.pause()
            elif state is Nav2State.INACTIVE and transition == Transition.TRANSITION_ACTIVATE:
                self.model.resume()
            else:
                response.success = False
        return response

    def _admit(self, request: NavigateToPose.Goal) -> GoalResponse:
        return self._response([request.pose])

    def _admit_path(self, request: FollowPath.Goal) -> GoalResponse:
        return self._response(request.path.poses)

    def _response(self, poses: Iterable[PoseStamped]) -> GoalResponse:
        finite = all(math.isfinite(sum(_pose(each))) for each in poses)
        valid = finite and self.model.state is Nav2State.ACTIVE
        return GoalResponse.ACCEPT if valid else GoalResponse.REJECT

    def _accepted(self, handle: Any) -> None:
        goal = bytes(handle.goal_id.uuid)
        frame = handle.request.pose.header.frame_id.lstrip('/')
        with self._lock:
            self._handles[goal] = handle
            if not self.model.send(goal, _pose(handle.request.pose), self._now_s):
                self._finish([Nav2Result(goal, GoalEnd.ABORTED)])
            elif self._frame and frame != self._frame:
                problem = f"the goal is in the frame '{frame}', not in '{self._frame}'"
                self.model.end(GoalEnd.ABORTED, Nav2Code.NAVIGATE_UNKNOWN, problem)
            self._finish(self.model.take_results())

    def _accepted_path(self, handle: Any) -> None:
        goal = bytes(handle.goal_id.uuid)
        request = handle.request
        poses = [_pose(each) for each in request.path.poses]
        with self._lock:
            self._handles[goal] = handle
            accepted = self.model.follow(
                goal,
                poses,
                self._now_s,
                controller_id=request.controller_id,
                goal_checker_id=request.goal_checker_id,
                progress_checker_id=request.progress_checker_id,
            )
            if not accepted:
                self._finish([Nav2Result(goal, GoalEnd.ABORTED)])
            elif self._frame and request.path.header.frame_id.lstrip('/') != self._frame:
                self.model.end(GoalEnd.ABORTED, Nav2Code.FOLLOW_TF_ERROR)
            self._finish(self.model.take_results())

    def _finish(self, results: list[Nav2Result]) -> None:
        for result in results:
            # A goal is executed only once it has ended, so that no thread blocks meanwhile.
            if (handle := self._handles.pop(result.goal, None)) is not None:
                handle.execute(lambda handle, result=result: _conclude(handle, result))


def _pose(stamped: PoseStamped) -> Pose:
    position = stamped.pose.position
    orientation = stamped.pose.orientation
    yaw = quaternion_yaw(orientation.x, orientation.y, orientation.z, orientation.w)
    return position.x, position.y, yaw


def _conclude(handle: Any, result: Nav2Result) -> Any:
    if result.status is GoalEnd.SUCCEEDED:
        handle.succeed()
    elif result.status is GoalEnd.CANCELED:
        handle.canceled()
    else:
        handle.abort()
    kind = FollowPath if isinstance(handle.request, FollowPath.Goal) else NavigateToPose
    return kind.Result(error_code=result.code, error_msg=result.text)
