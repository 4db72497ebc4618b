"""The parameters of nav_worker that describe the battery and the dock."""

from __future__ import annotations

from typing import Annotated, Literal

from swarm_consensus.core.base.parameter import Option, SettingsGroup


class ChargingSettings(SettingsGroup):
    """The battery and the dock of one robot."""

    battery_reserve: Annotated[float, Option(0.0, 1.0)] = 0.2
    """Charge, as a fraction, below which the robot takes no tasks and hands back its tasks. 0: the
    battery is ignored."""
    battery_charged: Annotated[float, Option(0.0, 1.0)] = 0.5
    """Charge, as a fraction, at which the robot takes tasks again."""
    battery_full: Annotated[float, Option(0.1, 1.0)] = 0.95
    """Charge, as a fraction, at which the robot leaves its charger; at least `battery_charged` is
    used."""
    battery_early: Annotated[float, Option(0.0, 1.0)] = 0.0
    """Charge, as a fraction, below which a robot queues for a charger although it has work. Raise
    it if the chargers limit the fleet. At least the midpoint of `battery_reserve` and
    `battery_charged` is used."""
    battery_unit: Literal['auto', 'fraction', 'percent'] = 'auto'
    """Unit of `percentage` in `battery_state`: `fraction` (0 to 1), `percent` (0 to 100), or
    `auto`, which infers it from the readings."""
    battery_range: Annotated[float, Option(0.0, 1e9, 'm')] = 0.0
    """Range on a full battery. The robot bids only for tasks in range. 0: unknown."""
    battery_charge_time: Annotated[float, Option(1.0, 1e7, 's')] = 7200.0
    """Time on a charger from empty to full. The level is estimated with it while the battery reads
    too high, unless `battery_state` has a current and a capacity."""
    battery_rest_time: Annotated[float, Option(0.0, 3600.0, 's')] = 30.0
    """How long a level that comes from the voltage needs to recover after a drive."""
    battery_surface_time: Annotated[float, Option(0.0, 86_400.0, 's')] = 120.0
    """How long a level that read too high on the charger goes on doing so afterwards."""
    charge_timeout: Annotated[float, Option(1.0, 86_400.0, 's')] = 300.0
    """An attempt to charge has failed if the battery level does not rise for this long."""
    docking: Literal['none', 'nav2', 'works'] = 'none'
    """How the robot docks at a charger's location. `none`: it charges there. `nav2`: with Nav2's
    `dock_robot` and `undock_robot`. `works`: with the entries `dock` and `undock` of `works`."""
    dock_type: str = ''
    """Dock plugin for `undock_robot`; a restarted docking server with several plugins needs it."""
    dock_attempts: Annotated[int, Option(1, 100)] = 5
    """A charger counts as faulty after this many attempts in a row to dock and get power."""
    dock_timeout: Annotated[float, Option(1.0, 86_400.0, 's')] = 300.0
    """Timeout of a call that docks or undocks. Nav2's stock server needs up to 235 s for its four
    tries."""
    dock_power_timeout: Annotated[float, Option(1.0, 3600.0, 's')] = 20.0
    """After docking, a battery that reports its status must report power within this time."""
    dock_turn_distance: Annotated[float, Option(0.05, 10.0, 'm')] = 0.25
    """How far from a charger's location towards its dock the robot can still turn."""
