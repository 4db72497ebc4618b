"""
Test server for the ROS action `work`; each goal selects its outcome, which is logged to a file.

It reuses the RunMission type: `name` is the behavior, `mission` the log file, `timeout` the
duration, and `input` how often the behavior repeats before the goal succeeds.
"""

from __future__ import annotations

import os
from pathlib import Path
import sys
import time

import rclpy
from rclpy.action import ActionServer, CancelResponse, GoalResponse
from rclpy.action.server import ServerGoalHandle
from rclpy.callback_groups import ReentrantCallbackGroup
from rclpy.executors import ExternalShutdownException, MultiThreadedExecutor

from swarm_consensus.action import RunMission
from swarm_consensus.msg import MissionState

PERIOD_S = 0.1
# Time that the server takes to stop a cancelled goal.
BRAKE_S = 6.0


class Work:
    """The action server and its callbacks."""

    def __init__(self) -> None:
        self.node = rclpy.create_node('work')
        self.server = ActionServer(
            self.node,
            RunMission,
            'work',
            self.run,
            callback_group=ReentrantCallbackGroup(),
            goal_callback=self.take,
            cancel_callback=lambda goal: (
                CancelResponse.REJECT if goal.request.name == 'stubborn' else CancelResponse.ACCEPT
            ),
        )

    def take(self, goal: RunMission.Goal) -> GoalResponse:
        """Accept or reject a goal."""
        if goal.name == 'rejected' and self.before(goal, 'rejected'):
            self.say(goal, 'rejected')
            return GoalResponse.REJECT
        return GoalResponse.ACCEPT

    def before(self, goal: RunMission.Goal, word: str) -> bool:
        """Return whether `word` has been logged fewer times than the goal requests."""
        file = Path(goal.mission)
        happened = file.read_text().split().count(word) if file.exists() else 0
        return happened < int(goal.input or 0)

    def say(self, goal: RunMission.Goal, word: str) -> None:
        """Append an event to the goal's log file."""
        with Path(goal.mission).open('a') as file:
            file.write(f'{word}\n')

    def run(self, handle: ServerGoalHandle) -> RunMission.Result:
        """Execute a goal."""
        goal = handle.request
        self.say(goal, 'begun')
        if goal.name == 'token':
            self.say(goal, goal.input)
            if Path(goal.mission).read_text().split().count('begun') < 3:
                handle.abort()
                return RunMission.Result()
        if goal.name == 'dies' and self.before(goal, 'dies'):
            self.say(goal, 'dies')
            time.sleep(goal.timeout)
            os._exit(9)
        text = 'x' * 20_000 if goal.name == 'loud' else 'going'
        until = time.monotonic() + goal.timeout
        while time.monotonic() < until:
            if goal.name != 'silent':
                handle.publish_feedback(RunMission.Feedback(state=MissionState(reason=text)))
            if handle.is_cancel_requested:
                return self.brake(handle)
            time.sleep(PERIOD_S)
        if goal.name == 'aborted' and self.before(goal, 'aborted'):
            self.say(goal, 'aborted')
            handle.abort()
            return RunMission.Result(state=MissionState(reason='blocked'))
        self.say(goal, 'succeeded')
        handle.succeed()
        return RunMission.Result(begun=True, state=MissionState(reason='well'))

    def brake(self, handle: ServerGoalHandle) -> RunMission.Result:
        """Stop a cancelled goal after a delay of BRAKE_S."""
        until = time.monotonic() + BRAKE_S
        while time.monotonic() < until:
            handle.publish_feedback(RunMission.Feedback(state=MissionState(reason='braking')))
            time.sleep(PERIOD_S)
        if handle.request.name == 'late':
            self.say(handle.request, 'succeeded')
            handle.succeed()
            return RunMission.Result(begun=True, state=MissionState(reason='just there'))
        self.say(handle.request, 'cancelled')
        handle.canceled()
        return RunMission.Result()


def main() -> None:
    """Serve goals until shutdown."""
    rclpy.init(args=sys.argv)
    work = Work()
    executor = MultiThreadedExecutor(8)
    executor.add_node(work.node)
    print('serving', flush=True)
    try:
        executor.spin()
    except (KeyboardInterrupt, ExternalShutdownException):
        pass


if __name__ == '__main__':
    main()
