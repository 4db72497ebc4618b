# The example of the README: three robots run a detector, and agree on whether a barrel is in sight.
swarm: lookout
robots: 3
inference:
  - model: package://swarm_consensus/models/object_detector.onnx
    topic: image                 # in the namespace of each robot
subjects:
  barrel:
    detect: barrel               # the answer is `present` or `absent`
    same_place: true             # all look at one place, so a majority of them is enough
