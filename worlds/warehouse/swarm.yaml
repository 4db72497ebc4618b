# A warehouse with aisles of 1.8 m and three chargers.
swarm: warehouse
robots: 10
worker: nav2
site:
  map: map.yaml
  robot_radius: 0.2
  locations:
    inbound: [2.0, 3.0]
    outbound: [22.0, 3.0]
    shelf_a1: {at: [6.5, 2.0], heading: 90 deg}
    shelf_a2: {at: [9.5, 2.0], heading: 90 deg}
    shelf_a3: {at: [14.5, 2.0], heading: 90 deg}
    shelf_a4: {at: [17.5, 2.0], heading: 90 deg}
    shelf_b1: {at: [6.5, 4.6], heading: 90 deg}
    shelf_b2: {at: [9.5, 4.6], heading: 90 deg}
    shelf_b3: {at: [14.5, 4.6], heading: 90 deg}
    shelf_b4: {at: [17.5, 4.6], heading: 90 deg}
    shelf_c1: {at: [6.5, 7.2], heading: 90 deg}
    shelf_c2: {at: [9.5, 7.2], heading: 90 deg}
    shelf_c3: {at: [14.5, 7.2], heading: 90 deg}
    shelf_c4: {at: [17.5, 7.2], heading: 90 deg}
    shelf_d1: {at: [6.5, 9.8], heading: 90 deg}
    shelf_d2: {at: [9.5, 9.8], heading: 90 deg}
    shelf_d3: {at: [14.5, 9.8], heading: 90 deg}
    shelf_d4: {at: [17.5, 9.8], heading: 90 deg}
    charger_1: {at: [0.6, 8.0], heading: 180 deg, charger: true}
    charger_2: {at: [0.6, 10.0], heading: 180 deg, charger: true}
    charger_3: {at: [0.6, 12.0], heading: 180 deg, charger: true}
# The radio covers the site.
simulation: {radio_range: 100 m}
