# Two rooms with one door of 0.9 m.
swarm: two_rooms
robots: 10
worker: nav2
site:
  map: map.yaml
  robot_radius: 0.2
  right_of_way: true
  locations:
    west_1: [2.5, 2.0]
    west_2: [2.5, 4.0]
    west_3: [2.5, 6.0]
    east_1: [11.5, 2.0]
    east_2: [11.5, 4.0]
    east_3: [11.5, 6.0]
    charger_1: {at: [0.6, 7.0], heading: 180 deg, charger: true}
# The radio covers the site.
simulation: {radio_range: 100 m}
