# Three robots with computers of their own. Make their keys once, and copy them as it says:
#
#   swarm keys hardware.yaml
#
# The same file lies on each robot; each starts itself:
#
#   ros2 launch swarm_consensus robot.launch.py swarm_file:=/etc/swarm/hardware.yaml robot:=scout
#   swarm up /etc/swarm/hardware.yaml --robots scout
#
# Only the models of the robot that starts must be on its computer.

swarm: field_team

robots:
  - name: scout
  - name: carrier
    # Its camera is the poorer one: its evidence counts half.
    consensus: {weight: 0.5}
  # The base station sees nothing; it is a third vote, so that one robot may fail.
  - name: base
    inference: []

network:
  domain_id: 42
  discovery: subnet
  # Where multicast does not pass (most access points), name the hosts.
  #static_peers: [scout.local, carrier.local, base.local]
  # Keep DDS off the other networks of the computer.
  #interface: wlan0

# Radio loses and delays: more patience, so that no election starts for lost heartbeats. They come
# as often as ever, because they are also what shows that something was lost.
consensus:
  election_ticks: 60
  presence_period: 1 s
  peer_timeout: 5 s

# With a model in place:
#inference:
#  - subject: sign
#    model: models/sign.onnx            # relative to this file, or package://my_package/...
#    normalisation: imagenet           # the pixels of its training
#    topic: camera/image_raw            # /scout/camera/image_raw, /carrier/camera/image_raw
#    rate_max: 5 Hz

subjects:
  sign:
    labels: [stop, yield, go]
    quorum: 2
    settle: 200 ms
    deadline: 3 s
