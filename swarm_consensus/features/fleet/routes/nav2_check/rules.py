"""
The rules for single parameters of Nav2, as a table.

A rule has one of two effects: a value only costs speed, or it breaks an assumption of right of way.
Nav2's stock parameters break no assumption, and config/nav2/fleet.yaml breaks no rule.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
import math

from swarm_consensus.core.health.finding import FindingKind
from swarm_consensus.features.fleet.routes.driving.controller import EXTENSION_MAX_M, TURN_RAD
from swarm_consensus.features.fleet.routes.finding_kinds import NAV2_ASSUMPTION, NAV2_SLOW
from swarm_consensus.features.fleet.routes.nav2_check.limits import (
    AnyBut,
    Exactly,
    Including,
    ParameterLimit,
    Within,
)
from swarm_consensus.features.fleet.routes.nav2_check.sections import (
    ANY_PLUGIN,
    Nav2Part,
    Nav2Setup,
)

# With this lookahead, Regulated Pure Pursuit stays within about 0.1 m of a route.
LOOKAHEAD_M = Within(high=0.6, advised=0.6)
# MPPI needs 4 s for a half turn, and a turn on the spot does not count as progress.
TURN_S = 5.0
# The share of MPPI's horizon that the stock `offset_from_furthest` takes.
OFFSET_SHARE = 0.72


@dataclass(frozen=True, slots=True)
class Nav2Rule:
    """
    A condition on parameters of one part of Nav2.

    :param names: the parameters, each of which must meet the limit. They share one finding.
    :param limit: the limit, or a function that derives it and returns None if none applies.
    :param result: what follows from another value; it continues the words "..., so".
    :param optional: whether a sound Nav2 may lack the parameters.
    """

    part: Nav2Part
    names: tuple[str, ...]
    limit: ParameterLimit | Callable[[Nav2Setup], ParameterLimit | None]
    kind: FindingKind
    result: str
    optional: bool = False


def _scales_lookahead(setup: Nav2Setup) -> bool:
    return setup.parts[Nav2Part.PURE_PURSUIT].get('use_velocity_scaled_lookahead_dist', bool)


def _fixed_lookahead(setup: Nav2Setup) -> Within | None:
    return None if _scales_lookahead(setup) else LOOKAHEAD_M


def _scaled_lookahead(setup: Nav2Setup) -> Within | None:
    return LOOKAHEAD_M if _scales_lookahead(setup) else None


def _poses_in_reach(setup: Nav2Setup) -> Within:
    """PathAlignCritic is idle unless a trajectory reaches the pose with this index."""
    reach_m = min(setup.horizon_m(), setup.parts[Nav2Part.MPPI_PATH].number('prune_distance'))
    poses = round(reach_m / setup.driver.spacing_m, 3)
    return Within(high=poses, advised=max(1, math.floor(OFFSET_SHARE * poses)))


def _path_holds_horizon(setup: Nav2Setup) -> Within:
    horizon_m = setup.horizon_m()
    return Within(low=horizon_m, advised=math.ceil(10 * horizon_m) / 10)


def _costmap_holds_horizon(setup: Nav2Setup) -> Within:
    # The robot is in the middle of the costmap, whose size is in whole metres.
    size_m = math.ceil(2 * setup.horizon_m())
    return Within(low=size_m, advised=size_m)


def _time_for_progress(setup: Nav2Setup) -> Within:
    radius_m = setup.parts[Nav2Part.PROGRESS_CHECKER].number('required_movement_radius')
    # A robot drives at about half its speed when it sets off, and in bends.
    needed_s = max(TURN_S, 2 * radius_m / setup.driver.speed_mps)
    return Within(low=needed_s, advised=float(math.ceil(2 * needed_s)))


def _checks_footprint(setup: Nav2Setup) -> Exactly | None:
    return Exactly(True) if setup.driver.shape.corners else None


RULES = (
    Nav2Rule(
        Nav2Part.MPPI,
        ('CostCritic.consider_footprint',),
        _checks_footprint,
        NAV2_ASSUMPTION,
        'MPPI keeps only the centre of the robot from the walls, and its corners can touch them',
        optional=True,
    ),
    Nav2Rule(
        Nav2Part.AMCL,
        ('laser_model_type',),
        Exactly('likelihood_field_prob'),
        NAV2_SLOW,
        'the pose is less certain than it could be, and the robot holds wider floor',
    ),
    Nav2Rule(
        Nav2Part.AMCL,
        ('alpha1', 'alpha2', 'alpha3', 'alpha4', 'alpha5'),
        Within(high=0.05, advised=0.05),
        NAV2_SLOW,
        'the particles spread more than good odometry needs, and the robot holds wider floor',
    ),
    Nav2Rule(
        Nav2Part.AMCL,
        # A differential drive does not use alpha5.
        ('alpha1', 'alpha2', 'alpha3', 'alpha4'),
        Within(low=0.005, advised=0.05),
        NAV2_ASSUMPTION,
        'the error of the pose can be larger than its covariance says',
    ),
    Nav2Rule(
        Nav2Part.SERVER,
        ('failure_tolerance',),
        # -1 means that the controller never gives up.
        Within(low=0.0, high=1.0, advised=0.3),
        NAV2_SLOW,
        'the controller reports an obstacle late, or never',
    ),
    Nav2Rule(
        Nav2Part.PURE_PURSUIT,
        ('lookahead_dist',),
        _fixed_lookahead,
        NAV2_ASSUMPTION,
        'the robot cuts bends by more than its held floor allows',
    ),
    Nav2Rule(
        Nav2Part.PURE_PURSUIT,
        ('max_lookahead_dist',),
        _scaled_lookahead,
        NAV2_ASSUMPTION,
        'the robot can cut bends by more than its held floor allows',
    ),
    Nav2Rule(
        Nav2Part.PURE_PURSUIT,
        ('use_rotate_to_heading',),
        Exactly(True),
        NAV2_ASSUMPTION,
        'the robot does not turn on the spot',
    ),
    Nav2Rule(
        Nav2Part.PURE_PURSUIT,
        ('use_collision_detection',),
        Exactly(True),
        NAV2_ASSUMPTION,
        'the controller does not stop before an obstacle',
    ),
    Nav2Rule(
        Nav2Part.PURE_PURSUIT,
        ('stateful',),
        Exactly(False),
        NAV2_SLOW,
        'the robot can sway before the end of a path when its pose is corrected',
        # Lyrical leaves this state to the goal checker.
        optional=True,
    ),
    Nav2Rule(
        Nav2Part.MPPI,
        ('critics',),
        Including('PathAlignCritic'),
        NAV2_ASSUMPTION,
        'MPPI does not keep to the path',
    ),
    Nav2Rule(
        Nav2Part.MPPI,
        ('critics',),
        Including('GoalAngleCritic'),
        NAV2_ASSUMPTION,
        'the robot does not turn on the spot',
    ),
    Nav2Rule(
        Nav2Part.MPPI,
        ('PathAlignCritic.enabled', 'GoalAngleCritic.enabled'),
        Exactly(True),
        NAV2_ASSUMPTION,
        'MPPI lacks a critic that it needs to keep to the path and to turn on the spot',
        # Only a critic that is listed declares parameters.
        optional=True,
    ),
    Nav2Rule(
        Nav2Part.MPPI,
        ('PathAlignCritic.offset_from_furthest',),
        _poses_in_reach,
        NAV2_ASSUMPTION,
        'that pose of the path is beyond the horizon, and MPPI does not keep to the path',
        optional=True,
    ),
    Nav2Rule(
        Nav2Part.MPPI_PATH,
        ('prune_distance',),
        _path_holds_horizon,
        NAV2_SLOW,
        "the path ends within MPPI's horizon, which limits the speed",
    ),
    Nav2Rule(
        Nav2Part.GOAL_CHECKER,
        ('plugin',),
        AnyBut('nav2_controller::PositionGoalChecker', 'nav2_controller::SimpleGoalChecker'),
        NAV2_ASSUMPTION,
        'a turn on the spot succeeds before the robot has turned',
    ),
    Nav2Rule(
        Nav2Part.GOAL_CHECKER,
        ('xy_goal_tolerance',),
        Within(high=EXTENSION_MAX_M, advised=0.25),
        NAV2_ASSUMPTION,
        'the robot stops short of the end of its held floor',
    ),
    Nav2Rule(
        Nav2Part.GOAL_CHECKER,
        ('yaw_goal_tolerance',),
        Within(high=TURN_RAD, advised=0.25),
        NAV2_ASSUMPTION,
        'the robot sets off before it faces its path, and leaves it',
    ),
    Nav2Rule(
        Nav2Part.PROGRESS_CHECKER,
        ('movement_time_allowance',),
        _time_for_progress,
        NAV2_ASSUMPTION,
        'the controller aborts while the robot turns or sets off',
    ),
    Nav2Rule(
        Nav2Part.COSTMAP,
        ('width', 'height'),
        Within(low=3, advised=3),
        NAV2_ASSUMPTION,
        'the controller sees too little of its path',
    ),
    Nav2Rule(
        Nav2Part.COSTMAP,
        ('width', 'height'),
        _costmap_holds_horizon,
        NAV2_SLOW,
        "the costmap ends within MPPI's horizon, which limits the speed",
    ),
    Nav2Rule(
        Nav2Part.COSTMAP,
        ('voxel_layer.scan.inf_is_valid', 'obstacle_layer.scan.inf_is_valid'),
        Exactly(True),
        NAV2_SLOW,
        'robots that have passed can stay in the costmap, and the controller stops or swerves',
        # A costmap has one of these layers, or others with ids of its own.
        optional=True,
    ),
    Nav2Rule(
        Nav2Part.COSTMAP,
        # Only a keepout filter declares this, and not in Nav2 1.3.5.
        (f'{ANY_PLUGIN}override_lethal_cost',),
        Exactly(True),
        NAV2_ASSUMPTION,
        'a robot that is inside a keepout zone cannot leave it',
    ),
    Nav2Rule(
        Nav2Part.SMOOTHER,
        ('max_decel[0]',),
        # A goal ends at up to 0.3 m/s, and the robot must then stand within 0.045 m.
        Within(high=-1.0, advised=-1.0),
        NAV2_ASSUMPTION,
        'the robot rolls past the end of its held floor',
    ),
    Nav2Rule(
        Nav2Part.SMOOTHER,
        ('velocity_timeout',),
        Within(high=1.0, advised=0.3),
        NAV2_ASSUMPTION,
        'the robot drives on for that long if controller_server dies',
    ),
)
