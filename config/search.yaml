# Three robots search four rooms for eight objects. This is the swarm of `make demo-gazebo`, and of
# gazebo.launch.py without arguments. To run a copy that you have changed:
#
#   swarm sim config/search.yaml --gazebo --tasks
#
# Both add the world's floor plan as the `site`, and `second_look: true`.

swarm: search
robots: 3
worker: nav2

inference:
  - task: detection
    model: package://swarm_consensus/models/object_detector.onnx
    topic: camera/image_raw
    places: depth
    score_min: 0.6

consensus:
  objects: true
  objects_subject: object
  tracks_range: 3 m       # further away, the detector confuses the labels
  tracks_detected: 0.75
  election_ticks: 60      # rendering in software can delay the nodes

subjects:
  object:
    labels: [crate, barrel, ball, cone]
    level: committed
    quorum: 1
    settle: 3 s
    deadline: 40 s
    evidence_age_max: 0
    keep: 600 s           # after the object has left the map

simulation:
  seed: 1
  objects: 8
  hidden: 4               # each behind a short wall
  radio_range: 16 m       # across the arena: a robot that is cut off waits where it is
  image_width: 320
  image_height: 240
  camera_rate: 3
  scan_rate: 5
  odom_rate: 10
  clock_rate: 50
