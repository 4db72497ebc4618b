"""The ROS interface of a `Nav2Model`: `navigate_to_pose`, `follow_path` and the lifecycle."""

from __future__ import annotations

from collections.abc import Hashable, Iterable
import math
import threading
from typing import Any

from geometry_msgs.msg import PoseStamped
from lifecycle_msgs.msg import State, Transition, TransitionEvent
from lifecycle_msgs.srv import ChangeState, GetState
from nav2_msgs.action import FollowPath, NavigateToPose
from rclpy.action import ActionServer, CancelResponse, GoalResponse
from rclpy.node import Node

from swarm_consensus.core.geometry.types import Pose
from swarm_consensus.simulation.nav2.course import Velocity
from swarm_consensus.simulation.nav2.model import (
    TF_ERROR,
    GoalEnd,
    Nav2Model,
    Nav2Result,
    Nav2State,
)

FEEDBACK_HZ = 100.0
# NavigateToPose.Result.UNKNOWN, which Jazzy does not define.
UNKNOWN = 9000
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
        self._node, self._prefix, self._frame = node, prefix, frame
        self._lock = threading.RLock()
        self._handles: dict[Hashable, Any] = {}
        self._feedback = NavigateToPose.Feedback()
        self._feedback.current_pose.header.frame_id = frame
        self._now_s = self._up_s = 0.0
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
                # Lyrical has moved these fields into `tracking_feedback`, which stays empty.
                if hasattr(report := FollowPath.Feedback(), 'speed'):
                    report.distance_to_goal = float(self.model.left_m)
                    report.speed = float(velocity[0])
                handle.publish_feedback(report)
            up = self.model.state is not Nav2State.DOWN
            if up:
                self._up_s = now_s
            if self.model.state is not self._state and (up or now_s > self._up_s + LINGER_S):
                self._later(self.sync)
            return velocity

    def publish_feedback(self, pose: Pose) -> None:
        """Publish the feedback of the active `navigate_to_pose` goal, if there is one."""
        with self._lock:
            handle = self._handles.get(self.model.goal)
            if handle is not None and not self.model.following:
                at = self._feedback.current_pose.pose.position
                at.x, at.y = float(pose[0]), float(pose[1])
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
            before, self._state = self._state, self.model.state
            if self._state is not Nav2State.DOWN and not self._actions:
                self._create()
            elif self._state is Nav2State.DOWN and self._actions:
                self._handles.clear()
                while self._actions:
                    self._actions.pop().destroy()
                self._node.destroy_publisher(self._events)
                for service in self._services:
                    # The executor may have taken a request that it has not answered yet.
                    service.send_response = lambda *_: None
                    self._node.destroy_service(service)
            if self._state is not before and self._state in _STATES:
                start, goal = _STATES.get(before, State()), _STATES[self._state]
                self._events.publish(TransitionEvent(start_state=start, goal_state=goal))

    def _create(self) -> None:
        node, name = self._node, f'{self._prefix}bt_navigator'
        self._events = node.create_publisher(TransitionEvent, f'{name}/transition_event', 10)
        self._services = (
            node.create_service(GetState, f'{name}/get_state', self._get_state),
            node.create_service(ChangeState, f'{name}/change_state', self._change_state),
            node.create_service(
                GetState, f'{self._prefix}controller_server/get_state', self._get_state
            ),
        )
        self._actions = [
            ActionServer(
                node,
                kind,
                self._prefix + action,
                lambda handle: None,  # `_finish` replaces it
                goal_callback=admit,
                handle_accepted_callback=accepted,
                cancel_callback=lambda handle: CancelResponse.ACCEPT,
            )
            for kind, action, admit, accepted in (
                (NavigateToPose, 'navigate_to_pose', self._admit, self._accepted),
                (FollowPath, 'follow_path', self._admit_path, self._accepted_path),
            )
        ]

    def _later(self, *call: Any) -> None:
        if self._node.executor is not None:
            self._node.executor.create_task(*call)

    def _get_state(self, request: Any, response: Any) -> Any:
        response.current_state = _STATES.get(self.model.state, State())
        return response

    def _change_state(self, request: Any, response: Any) -> Any:
        with self._lock:
            change = {
                (Nav2State.ACTIVE, Transition.TRANSITION_DEACTIVATE): self.model.pause,
                (Nav2State.INACTIVE, Transition.TRANSITION_ACTIVATE): self.model.resume,
            }.get((self.model.state, request.transition.id))
            if change is not None:
                change()
        response.success = change is not None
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
        goal, frame = bytes(handle.goal_id.uuid), handle.request.pose.header.frame_id.lstrip('/')
        with self._lock:
            self._handles[goal] = handle
            if not self.model.send(goal, _pose(handle.request.pose), self._now_s):
                self._finish([Nav2Result(goal, GoalEnd.ABORTED)])
            elif self._frame and frame != self._frame:
                problem = f"the goal is in the frame '{frame}', not in '{self._frame}'"
                self.model.end(GoalEnd.ABORTED, UNKNOWN, problem)
            self._finish(self.model.take_results())

    def _accepted_path(self, handle: Any) -> None:
        goal, request = bytes(handle.goal_id.uuid), handle.request
        poses = [_pose(each) for each in request.path.poses]
        ids = request.controller_id, request.goal_checker_id, request.progress_checker_id
        with self._lock:
            self._handles[goal] = handle
            if not self.model.follow(goal, poses, self._now_s, *ids):
                self._finish([Nav2Result(goal, GoalEnd.ABORTED)])
            elif self._frame and request.path.header.frame_id.lstrip('/') != self._frame:
                self.model.end(GoalEnd.ABORTED, TF_ERROR)
            self._finish(self.model.take_results())

    def _finish(self, results: list[Nav2Result]) -> None:
        for result in results:
            # A goal is executed only once it has ended, so that no thread blocks meanwhile.
            if (handle := self._handles.pop(result.goal, None)) is not None:
                handle.execute(lambda handle, result=result: _conclude(handle, result))


def _pose(stamped: PoseStamped) -> Pose:
    at, turned = stamped.pose.position, stamped.pose.orientation
    return at.x, at.y, 2.0 * math.atan2(turned.z, turned.w)


def _conclude(handle: Any, result: Nav2Result) -> Any:
    ends = {GoalEnd.SUCCEEDED: handle.succeed, GoalEnd.CANCELED: handle.canceled}
    ends.get(result.status, handle.abort)()
    kind = FollowPath if isinstance(handle.request, FollowPath.Goal) else NavigateToPose
    return kind.Result(error_code=result.code, error_msg=result.text)
