# The shift of doors.yaml in an open warehouse, for the benchmarks. See docs/shift.md.
swarm: depot
robots: 10
# The chargers limit this fleet, so robots use them from the start.
worker: {type: nav2, battery_early: 0.65}
site:
  map: ../warehouse/map.yaml
  robot_radius: 0.2
  right_of_way: true
  locations:
    inbound_1: [2.5, 1.0]
    inbound_2: [2.5, 4.0]
    outbound_1: [23.0, 2.0]
    outbound_2: [23.0, 6.0]
    outbound_3: [23.0, 10.0]
    shelf_a1: {at: [6.5, 2.0], heading: 90 deg}
    shelf_a2: {at: [14.5, 2.0], heading: 90 deg}
    shelf_b1: {at: [9.5, 4.6], heading: 90 deg}
    shelf_b2: {at: [17.5, 4.6], heading: 90 deg}
    shelf_c1: {at: [6.5, 7.2], heading: 90 deg}
    shelf_c2: {at: [14.5, 7.2], heading: 90 deg}
    shelf_d1: {at: [9.5, 9.8], heading: 90 deg}
    shelf_d2: {at: [17.5, 9.8], heading: 90 deg}
    charger_1: {at: [0.6, 8.0], heading: 180 deg, charger: true}
    charger_2: {at: [0.6, 10.5], heading: 180 deg, charger: true}
    charger_3: {at: [0.6, 13.0], heading: 180 deg, charger: true}
schedules:
  orders: {every: 10 min, mission: orders, overlap: allow_all}
  round: {every: 15 min, mission: inspect, overlap: allow_all}
consensus:
  missions: ['orders=depot:orders', 'inspect=depot:inspect']
  tasks_aging: 2 min
  # Slow timers make the simulation fast. Remove them for real robots.
  tick: 0.2
  heartbeat_ticks: 3
  election_ticks: 15
  presence_period: 2.5
  peer_timeout: 10
  probe_period: 2.5
  probe_timeout: 1
  status_period: 10
  tasks_renew_period: 4
  tasks_duty: 15
  tasks_compare_period: 5
simulation:
  # Small batteries, so that the chargers limit the fleet.
  battery_range: 1500 m
  battery_charge_time: 40 min
  battery_start: 0.7
  # Nav2's default controller, and AMCL with config/nav2/fleet.yaml.
  controller: mppi
  localization: amcl
  amcl_deviation: 0.05
