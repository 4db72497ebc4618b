"""The results of Nav2's docking server, as its source has them from Jazzy to Lyrical."""

from nav2_msgs.action import DockRobot, UndockRobot
from rclpy.action import ActionServer, CancelResponse
from rclpy.callback_groups import ReentrantCallbackGroup


class DockingServer:
    """Ends each goal at once, with `error_code`; while it `hangs`, a goal ends only by a cancel."""

    def __init__(self, node):
        self.goals, self.docked, self.hangs, self.error_code = [], False, False, 0
        # If set, only goals to undock hang.
        self.holds_robot = False
        self._waiting = []
        node.create_timer(0.02, self._tick)
        for kind, name in ((DockRobot, 'dock_robot'), (UndockRobot, 'undock_robot')):
            ActionServer(
                node,
                kind,
                name,
                self._execute,
                callback_group=ReentrantCallbackGroup(),
                handle_accepted_callback=self._accepted,
                cancel_callback=lambda _: CancelResponse.ACCEPT,
            )

    def _accepted(self, handle):
        self.goals.append(handle.request)
        self._waiting.append(handle)

    def _hangs(self, handle):
        return self.hangs or (self.holds_robot and isinstance(handle.request, UndockRobot.Goal))

    def _tick(self):
        for handle in [x for x in self._waiting if x.is_cancel_requested or not self._hangs(x)]:
            self._waiting.remove(handle)
            handle.execute()

    def _execute(self, handle):
        docks = isinstance(handle.request, DockRobot.Goal)
        result = (DockRobot if docks else UndockRobot).Result
        if handle.is_cancel_requested:
            handle.canceled()
            return result(success=False)
        if not docks and not self.docked:
            handle.abort()
            return result()
        if self.error_code:
            handle.abort()
            return result(success=False, error_code=self.error_code)
        self.docked = docks
        handle.succeed()
        return result()
