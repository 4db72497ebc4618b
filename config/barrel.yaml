# The example of the README: three robots run a detector, and agree on whether a barrel is in sight.
swarm: lookout
robots: 3
inference:
  - model: package://swarm_consensus/models/object_detector.onnx
subjects:
  barrel: {detect: barrel}       # the answer is `present` or `absent`
