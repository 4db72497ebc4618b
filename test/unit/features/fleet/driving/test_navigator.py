"""The worker notices a bt_navigator that is silent or gone; ROS and the clock are mocked."""

from types import SimpleNamespace
from unittest.mock import Mock

from lifecycle_msgs.msg import State
import pytest

from swarm_consensus.features.fleet.driving.node import calls, navigator


class Nav2:
    """A navigator that discovery lists while `listed`, and that answers with `state` if any."""

    def __init__(self, monkeypatch):
        self.now_s, self.listed, self.state = 100.0, True, State.PRIMARY_STATE_ACTIVE
        self.feedback = None
        self.action = Mock(server_is_ready=lambda: self.listed, take_feedback=lambda: self.feedback)
        self.action.destroyed = False
        self.service = Mock(service_is_ready=lambda: self.listed, call_async=self._get_state)
        monkeypatch.setattr(calls, 'time', SimpleNamespace(monotonic=lambda: self.now_s))
        monkeypatch.setattr(navigator, 'GoalClient', lambda *_: self.action)
        node = Mock(**{'create_client.return_value': self.service})
        self.navigator = navigator.Navigator(node, None, lambda: 0, 'map')
        self.navigator.driver.cleared()
        assert self.refusals(1) == [None]

    def _get_state(self, request):
        future = Mock(**{'result.return_value.current_state.id': self.state})
        future.add_done_callback = lambda callback: self.state and callback(future)
        return future

    def refusals(self, seconds):
        """Poll as nav_worker does, and return the distinct codes in order."""
        codes = []
        for _ in range(round(2 * seconds)):
            self.now_s += 0.5
            self.navigator.look()
            refusal = self.navigator.driver.refusal(0, False)
            codes.append(refusal and refusal.code)
        return list(dict.fromkeys(codes))


@pytest.fixture
def nav2(monkeypatch):
    return Nav2(monkeypatch)


def test_killed_navigator_is_missing_from_5_s_until_it_answers_again(nav2):
    for _ in range(2):
        nav2.state = None
        assert nav2.refusals(5) == [None]
        assert nav2.refusals(15) == ['nav2_missing']
        nav2.listed = False
        assert nav2.refusals(5) == ['nav2_missing']
        nav2.listed, nav2.state = True, State.PRIMARY_STATE_ACTIVE
        assert nav2.refusals(1) == [None]


def test_navigator_that_sends_feedback_is_not_silent(nav2):
    nav2.state, nav2.feedback = None, Mock()
    assert nav2.refusals(20) == [None]


def test_navigator_that_shuts_down_never_counts_as_available(nav2):
    nav2.state = State.PRIMARY_STATE_INACTIVE
    assert nav2.refusals(1) == ['nav2_inactive']
    nav2.listed = False
    assert nav2.refusals(5) == ['nav2_inactive', 'nav2_missing']
    # Its successor has no lifecycle.
    nav2.listed, nav2.service.service_is_ready = True, lambda: False
    assert nav2.refusals(10) == [None]


def test_response_that_arrives_after_destroy_is_ignored(nav2):
    answer, nav2.state = Mock(), None
    nav2.service.call_async = lambda request: answer
    nav2.navigator.look()
    nav2.action.destroyed, nav2.action.server_is_ready = True, None
    answer.add_done_callback.call_args.args[0](answer)
    assert nav2.navigator.driver.available
