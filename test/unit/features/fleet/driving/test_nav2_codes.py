"""The enum of Nav2's error codes agrees with the installed nav2_msgs."""

from nav2_msgs.action import FollowPath, NavigateToPose

from swarm_consensus.features.fleet.driving.protocol.nav2_codes import Nav2Code


def test_codes_have_the_numbers_of_their_actions():
    compared = 0
    for prefix, action in (('FOLLOW_', FollowPath), ('NAVIGATE_', NavigateToPose)):
        for name, code in Nav2Code.__members__.items():
            constant = name.removeprefix(prefix)
            # An older release of Nav2 lacks some of the codes.
            if name.startswith(prefix) and hasattr(action.Result, constant):
                assert code == getattr(action.Result, constant), name
                compared += 1
    assert compared >= 7
