swarm: warehouse
robots: 2

consensus:
  # Slow timers keep the leader in office on a busy machine, and idle robots cheap.
  election_ticks: 100
  heartbeat_ticks: 20
  objects: true
  tracks_camera_info: [camera_info]

# Two rooms with a door between them, from worlds/two_rooms.
site:
  map: floor/map.yaml
  robot_radius: 0.2
  right_of_way: true
  locations:
    inbound: [2.5, 2.0]
    outbound: [11.5, 6.0]
    charger_1: {at: [0.6, 7.0], heading: 180 deg, charger: true}

# The tests drive the robots, in place of Nav2.
route_driver: {enabled: false}
velocity_gate: {enabled: false}

inference:
  - {subject: sign, model: signs.onnx, input: tensor, exchange: signs}

subjects:
  sign: {labels: [stop, go]}
