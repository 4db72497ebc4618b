# A swarm, with every possible key. A line `#key: value` shows a default: remove `#` to change it.
# Numbers may have a unit: `50 ms`, `64 KiB`. `swarm check <file>` names every mistake in a file.
# Written by `swarm params --write-yaml`.

# Name of the swarm. Frames of other swarms are dropped.
swarm: my_swarm

# The number of robots (named robot_1, robot_2, ...), their names, or a mapping for each.
# As names:
#   robots: [scout, carrier]
# or each with settings of its own, which replace those for all:
#   robots:
#     - name: scout
#       namespace: fleet/scout           # default: its name
#       consensus: {weight: 0.5}
#       inference: {rate_max: 5 Hz}      # for all nodes below; a list replaces them
robots: 3

# How the robots find each other.
network:
  # DDS domain of the swarm (ROS_DOMAIN_ID). -1: that of the environment. Between -1 and 232.
  #domain_id: -1
  # Where robots look for each other: `localhost` (this machine), `subnet` (the local network),
  # `off` (nowhere), or `system_default` (as ROS is configured). One of localhost, subnet, off,
  # system_default.
  #discovery: localhost
  # Addresses of other hosts to look for robots on, in addition to `discovery`.
  #static_peers: []
  # Network interface that DDS uses, by name or IPv4 address. Empty: all.
  #interface: ""
  # The middleware (RMW_IMPLEMENTATION). `default`: that of the ROS installation. One of default,
  # rmw_fastrtps_cpp, rmw_cyclonedds_cpp.
  #middleware: default
  # For Fast DDS. `default`: nodes that take pictures use shared memory, the others UDP alone.
  # `udp`: no node uses shared memory; needed for more than 32 nodes on one machine.
  # `shared_memory`: all nodes do, and one that is killed can hold up the others. One of default,
  # udp, shared_memory.
  #transport: default

# Where robots keep their data.
storage:
  # Folder in which the robots keep their logs, relative to swarm.yaml. Empty: the state directory
  # of the user.
  #folder: ""
  # If the log of a robot is damaged: `rejoin` moves the damaged files aside and starts the robot
  # without its log, as one that does not vote; `refuse` does not start it. One of rejoin, refuse.
  #on_damage: rejoin

# Keys with which robots sign their messages.
keys:
  # Folder with the keys that `swarm keys` made, relative to swarm.yaml: `public.yaml` and the key
  # file of the robot. Empty: no keys, and frames are not signed.
  #folder: ""

# Other names and QoS. A value is a new name, relative to the namespace of each robot or absolute,
# or a mapping: {name: ..., depth: 50, reliability: reliable}.
topics:
  # Topic. What the model of this robot sees, from inference_node or agent_node to consensus_node.
  #belief: belief
  # Topic. Detections in the pictures of this robot.
  #detections: detections
  # Topic. The pictures with the boxes of the detections, while somebody subscribes.
  #detections_image: detections_image
  # Topic. Decisions of the swarm, as this robot learns of them.
  #decision: decision
  # Topic. State of the swarm, as this robot sees it.
  #swarm_status: swarm_status
  # Topic. Traffic of this robot, and the loss, round-trip time and lag of its links.
  #radio_status: radio_status
  # Topic. Why inference_node or agent_node publishes no beliefs.
  #inference_status: inference_status
  # Topic. How many beliefs a second are useful while the byte budget is short.
  #flow: flow
  # Topic. Changes of the key-value store, as this robot applies them.
  #key_events: key_events
  # Topic. Changes of the shared state, as this robot learns of them.
  #shared_events: shared_events
  # Topic. Robots that join, leave, die and return.
  #member_events: member_events
  # Topic. Robots that are proved to have lied, with the proof.
  #misbehaviour: misbehaviour
  # Topic. True stops all robots.
  #stop_button: stop_button
  # Topic. Whether this robot may move.
  #stop_state: stop_state
  # Topic. Whether this robot is at rest.
  #gate_state: gate_state
  # Topic. Why velocity_gate holds this robot by its own decision.
  #gate_hold: gate_hold
  # Topic. Velocities for the base, from velocity_gate.
  #cmd_vel: cmd_vel
  # Topic. Velocities of the controller, to velocity_gate.
  #cmd_vel_in: cmd_vel_in
  # Topic. Says that this robot takes tasks, and where it is.
  #worker: worker
  # Topic. Tasks that this robot has to do.
  #task_order: task_order
  # Topic. The battery of this robot, for nav_worker.
  #battery_state: battery_state
  # Topic. Changes of tasks, as this robot applies them.
  #task_events: task_events
  # Topic. Changes of missions, as this robot applies them.
  #mission_events: mission_events
  # Topic. Parameters of shared models that the swarm has decided.
  #model_version: model_version
  # Topic. Parameters of shared models to try.
  #model_candidate: model_candidate
  # Topic. Results of these trials.
  #model_trial: model_trial
  # Topic. Detections of this robot, with their places.
  #detections_3d: detections_3d
  # Topic. The tracks of this robot, with lasting ids.
  #tracks: tracks
  # Topic. The map of objects of all robots, with the same ids at each.
  #objects: objects
  # Topic. The same map, with the velocity, earlier ids and voters of each object.
  #object_map: object_map
  # Topic. With `map_from_objects`: where this robot is in `map`, with the covariance.
  #localization_pose: localization_pose
  # Topic. Transforms, for places, tracks and nav_worker. With `map_from_objects`, consensus_node
  # publishes `map` -> `odom`. Unless it is renamed, `tf` of the robot takes precedence.
  #tf: /tf
  # Topic. Transforms that do not change, for places, tracks and nav_worker.
  #tf_static: /tf_static
  # Topic. Frames between robots: election, membership, log and agreement.
  #frames_control: /swarm/frames/control
  # Topic. Frames between robots: evidence.
  #frames_belief: /swarm/frames/belief
  # Topic. Frames between robots: snapshots and models.
  #frames_bulk: /swarm/frames/bulk
  # Topic. State and problems of the nodes.
  #diagnostics: /diagnostics
  # Topic. Markers of the swarm for RViz and Foxglove.
  #swarm_markers: /swarm_markers
  # Topic. Position of robots that take no tasks, for the markers.
  #odom: odom
  # Topic. In a simulation: which frames arrive where.
  #radio_links: /radio_links
  # Service. Propose a value.
  #propose: propose
  # Service. Read a subject or the log.
  #read: read
  # Service. Make another robot the leader.
  #transfer_leadership: transfer_leadership
  # Service. Choose which robots vote and which only hold the log.
  #change_membership: change_membership
  # Service. Stop all robots.
  #stop: stop
  # Service. End a stop.
  #release_stop: release_stop
  # Service. Change the key-value store.
  #key_value: key_value
  # Service. Change several keys at once, or none of them.
  #transaction: transaction
  # Service. Read the key-value store.
  #range: range
  # Service. Write records into a stream of this robot.
  #append_records: append_records
  # Service. Read records of a stream of this robot.
  #read_records: read_records
  # Service. Have this robot remember something; with `memory`.
  #remember: remember
  # Service. Ask what the robots remember; with `memory`.
  #recall: recall
  # Service. Change the shared state.
  #shared_change: shared_change
  # Service. Read the shared state.
  #shared_read: shared_read
  # Service. Add a task at a place.
  #add_task: add_task
  # Service. Add a task that has data, or is at an object of the map.
  #add_task_with_data: add_task_with_data
  # Service. Cancel a task.
  #cancel_task: cancel_task
  # Service. List tasks.
  #list_tasks: list_tasks
  # Service. Report the result of a task of this robot.
  #report_task: report_task
  # Service. Begin, signal, cancel and forget missions.
  #change_mission: change_mission
  # Service. Ask the code of a mission a question.
  #query_mission: query_mission
  # Service. List missions.
  #list_missions: list_missions
  # Service. Hand in what this robot learnt of a shared model.
  #contribute_model: contribute_model
  # Service. Read the parameters in force of a shared model.
  #read_model: read_model
  # Service. Merge contributions, try the result and decide on it.
  #merge_model: merge_model
  # Service. Try other parameters in the model of an inference_node. A new name is relative to the
  # node.
  #adopt_model: adopt_model
  # Action. Wait for the decision on a subject.
  #decide: decide
  # Action. Drive this robot to a place; Nav2 offers it.
  #navigate_to_pose: navigate_to_pose
  # Action. Begin a mission and wait for its end.
  #run_mission: run_mission

# Parameters of consensus_node.
consensus:
  # Keep what happens as the streams `decisions`, `evidence`, `objects`, `tasks`, `missions`,
  # `mission_steps` and `members`.
  #event_streams: true
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # Number format in which robots send updates of parameters. The rounding error is added to the
  # next update. One of float32, float16, int8.
  #model_encoding: float16
  # How contributions are merged: `weighted_mean`, or `trimmed_mean`, which leaves out the
  # `model_trim` largest and smallest values of each number. One of weighted_mean, trimmed_mean.
  #model_merge: weighted_mean
  # With `trimmed_mean`: how many contributions to leave out at each end. As many robots may be
  # poisoned. Between 0 and 100 robots.
  #model_trim: 0
  # The leader merges by itself when there are so many contributions. 0: only when somebody asks.
  # Between 0 and 256 robots.
  #model_merge_at: 0
  # Length of a tick, the unit of all protocol timers. Between 0.001 and 1 s.
  #tick: 0.02
  # Time between two heartbeats of the leader. Between 1 and 1000 ticks.
  #heartbeat_ticks: 5
  # Time without a leader before an election. Each robot waits 1 to 2 times as long. Between 2 and
  # 10000 ticks.
  #election_ticks: 30
  # The robot with the highest priority in reach becomes the leader. Raise it for mains power or a
  # good radio. Between 0 and 1000.
  #priority: 0
  # Set it if this robot took part before and its folder is empty now, as with a new disk. It then
  # votes only after the swarm has let it in again. No effect if there is a log.
  #rejoin: false
  # Newest format of messages and stored data that the swarm may use. 0: the newest that all robots
  # know. 1: robots can go back to release 0.1 after an update. Between 0 and 1000000.
  #format_max: 0
  # How many robots vote at most, at first the first of `robots`. The others hold the log and
  # replace voters that are gone. 0: all vote, and nobody is replaced. Must be equal at all robots.
  # Between 0 and 99.
  #voters_max: 5
  # A voter that is silent for so long is replaced by a robot that has the log. Between 1 and 86400
  # s.
  #replace_after: 30.0
  # How much faster one robot's clock may run than another's. If you know a bound, the leader
  # answers reads without asking the others. -1: unknown. Must be equal at all robots. Between -1
  # and 50 %.
  #clock_drift: -1
  # A snapshot replaces the log after so many applied entries. Between 10 and 10000000 entries.
  #snapshot_entries: 10000
  # A snapshot also replaces the log after so much data in applied entries. Between 10000 and
  # 1073741824 bytes.
  #snapshot_log_bytes: 16777216
  # Entries before a snapshot that stay in memory for robots that are a little behind. Between 0 and
  # 1000000 entries.
  #trailing_entries: 1000
  # Time between two signs of life to all robots. Between 0.05 and 60 s.
  #presence_period: 0.5
  # A robot that was silent for so long, and that others do not reach either, no longer counts as
  # alive. Between 0.1 and 600 s.
  #peer_timeout: 2.0
  # `open`: robots that swarm.yaml does not name may join as guests; if the swarm has keys, only
  # with a key. They take part at level `fused`, and can be let into the log while all robots run.
  # Must be equal at all robots. One of closed, open.
  #membership: closed
  # How many robots are remembered, including guests and robots that are gone. More are refused.
  # Between 1 and 1000 robots.
  #members_max: 256
  # How long a guest that is dead or has left is remembered. Between 10 and 86400 s.
  #member_keep: 600.0
  # Time between two probes. A robot that was silent for half of `peer_timeout` is asked whether it
  # is alive. Between 0.05 and 60 s.
  #probe_period: 0.5
  # If a probe is not answered for so long, other robots are asked to probe. Less than half of
  # `probe_period`. Between 0.01 and 29 s.
  #probe_timeout: 0.15
  # A suspect robot has at least so many probe periods to answer before it is taken for dead. With
  # more than 10 robots the time grows with the logarithm of their number. Between 1 and 100
  # periods.
  #suspicion_multiplier: 4
  # The time is so many times longer while only one robot fails to reach the suspect. Between 1 and
  # 100.
  #suspicion_stretch: 6
  # Time between two complete comparisons of the member list with another robot. Between 0.5 and
  # 3600 s.
  #sync_period: 30.0
  # How long a robot that starts listens for another robot with its name, and for what others know
  # of its last boot. At least four times the largest delay of the radio. 0: not at all. Between 0
  # and 60 s.
  #name_probe: 1.0
  # A decision from beliefs that could not be committed for so long becomes NO_QUORUM. Between 0.05
  # and 60 s.
  #proposal_timeout: 1.0
  # How long the other robots wait for the leader to propose a decision before they do. Between 0
  # and 10 s.
  #propose_patience: 0.1
  # While subjects are open, neighbours compare their evidence so often and send what is missing. It
  # is also the length of a round of `averaging` and `robust`. Between 0.02 and 60 s. Can be changed
  # while the node runs.
  #belief_resend: 0.2
  # Weight of the evidence of this robot. At level `agreed` the value in swarm.yaml counts, whatever
  # is set later. Between 0.001 and 1000. Can be changed while the node runs.
  #weight: 1.0
  # What faulty robots may do at level `agreed`: anything (`byzantine`, needs n >= 3f + 1 robots for
  # f faulty ones) or only stop (`crash`, n >= 2f + 1). `auto`: `byzantine` with keys, `crash`
  # without. Must be equal at all robots, like all `agreed_...`. One of auto, byzantine, crash.
  #agreed_faults: auto
  # How many robots may be faulty at level `agreed`. -1: as many as possible. Between -1 and 127
  # robots.
  #agreed_faults_max: -1
  # At level `agreed`, a robot repeats itself after so much time without progress, and then each
  # time after twice as long. Between 0.005 and 60 s.
  #agreed_resend: 0.1
  # How many epochs of one subject may run at once at level `agreed`. Between 1 and 64 epochs.
  #agreed_window: 4
  # How many epochs may run at once at level `agreed`, over all subjects. Between 1 and 10000.
  #agreed_instances_max: 256
  # What happens to a robot that is proved to have signed contradicting statements: `report`
  # publishes the proof, `exclude` also removes the robot from the swarm. One of report, exclude.
  #agreed_on_equivocation: report
  # Largest batch of messages in a frame. Larger ones from other robots are dropped. Between 1000
  # and 1000000 bytes.
  #frame_bytes_max: 60000
  # Largest value of a proposal, of the key-value store and of the shared state. Between 1 and
  # 500000 bytes.
  #value_bytes_max: 32768
  # Byte budget: the most that this robot sends, as docs/traffic.md counts it. Urgent messages go
  # first, the rest thins out. 0: no budget. Between 0 and 1000000000 bytes/s.
  #bytes_per_second: 0
  # How much of the byte budget may leave at once after a pause. 0: a second of the budget, or a
  # little more than the largest frame. Between 0 and 1000000000 bytes.
  #burst_bytes: 0
  # Like `bytes_per_second`, but every copy of a frame counts, as do acknowledgements and resent
  # pieces. 0: no budget. Between 0 and 1000000000 bytes/s.
  #radio_bytes_per_second: 0
  # Batches of at least this size are compressed (zstd) if that helps. 0: none. Every robot reads
  # compressed batches. Between 0 and 1000000 bytes.
  #compress_min_bytes: 500
  # Frames with evidence or bulk data wait so long for more to send, except the first after a pause.
  # Elections and the log never wait. Between 0 and 1 s.
  #linger: 0.002
  # How many undecided subjects a robot keeps at once. Evidence on more is refused. Between 1 and
  # 1000000.
  #subjects_open_max: 1024
  # Time between two messages on `swarm_status`. Changes are published at once. Between 0.1 and 60
  # s. Can be changed while the node runs.
  #status_period: 1.0
  # DDS reliability of the frames between robots. The protocols repeat lost messages by themselves.
  # One of best_effort, reliable.
  #frames_reliability: best_effort
  # DDS history depth of the frames between robots. Between 1 and 10000 frames.
  #frames_depth: 200
  # For simulations: the topic that says which frames arrive where, `/radio_links` of sim_node.
  # Other frames are dropped. Empty: no simulated radio.
  #radio: ""
  # How many past decisions a late subscriber of `decision` gets. Between 1 and 10000 messages.
  #decision_depth: 100
  # How many past changes a late subscriber of `key_events` gets, and how far a slow one may fall
  # behind. 0: no such topic. Between 0 and 10000 messages.
  #key_events_depth: 1000
  # All robots stop when `stop_button` of this robot is silent for longer. 0: it may be silent.
  # Between 0 and 60 s.
  #stop_button_timeout: 0.0
  # Time between two comparisons of the shared state with the other robots. Up to 8 times as long
  # while nothing changes. Between 0.02 and 3600 s.
  #shared_digest_period: 0.5
  # Memory for the shared state. A write beyond it is refused; from other robots twice as much is
  # accepted. Must be equal at all robots. Between 10000 and 268435456 bytes.
  #shared_bytes_max: 16777216
  # A robot that is silent for so long takes no more memory in the shared state of the others. It
  # may still come back. 0: never. Between 0 and 31536000 s.
  #shared_retire_after: 86400.0
  # Robots do not follow a clock that is further ahead of their own than this. Between 0.001 and
  # 86400 s.
  #shared_clock_ahead_max: 60.0
  # How far a slow subscriber of `shared_events` may fall behind. 0: no such topic. Between 0 and
  # 10000 messages.
  #shared_events_depth: 1000
  # Folder for recordings of all inputs of this robot, one file for each boot, for `swarm replay`.
  # Empty: no recording. Not possible with shared models.
  #record: ""
  # Remember what happens and what programs note down, and answer `swarm recall`.
  #memory: false
  # Language model that finds memories by what they mean: a folder, or a name on the Hugging Face
  # hub such as `Xenova/all-MiniLM-L6-v2`. Empty: they are found by their words.
  #memory_model: ""
  # Topic of a camera in `tracks_camera_info`, Image or CompressedImage. Memories of objects get a
  # small picture from it. Empty: they have none.
  #memory_camera: ""
  # Most memories. Beyond it, the oldest are forgotten. Between 100 and 10000000 memories.
  #memory_count_max: 100000
  # Missions that this robot can run: `package.module:function`, or
  # `<name>=package.module:function`.
  #missions: []
  # Activities that this robot can do for missions, written like `missions`, or `<name>=action:<ROS
  # action>:<package>/action/<Type>`. Add `{<field>: $token}` to put the token of the activity into
  # a field of the goal.
  #activities: []
  # Names of activities that move nothing, and go on during a stop of all robots.
  #harmless_activities: []
  # If a robot is silent for so long, another one takes over its missions. Between 0.5 and 3600 s.
  #mission_lease: 5.0
  # How many activities run on this robot at once. Between 1 and 1000.
  #mission_activities_max: 16
  # How robots share out tasks: `cbba` by bids; `greedy` and `optimal` by the same calculation on
  # each robot, greedily or as the best assignment of one task to each robot. One of cbba, greedy,
  # optimal.
  #tasks_method: cbba
  # What a path of tasks is worth: `time_discounted`, `path_length`, or your own
  # `package.module:function`.
  #tasks_scoring: time_discounted
  # For `time_discounted`: the part of the worth of a task that is left after a second. Between
  # 1e-06 and 1.
  #tasks_discount: 0.999
  # For `path_length`: what each metre takes off the worth of a path. Between 0 and 1000000000.
  #tasks_cost_per_m: 0.01
  # How many tasks a robot plans ahead. Between 1 and 64.
  #tasks_bundle_max: 5
  # How long a robot keeps its tasks if the log does not hear from it. Between 0.1 and 3600 s.
  #tasks_duty: 5.0
  # How often a robot tells the log that it is still on duty. Between 0.02 and 1800 s.
  #tasks_renew_period: 1.0
  # How long a robot needs to stop when it is told to. Between 0.001 and 1800 s.
  #tasks_stop_time: 1.0
  # How long a robot that is shut down waits for its node to stop and hand back its tasks. After
  # that its duty has to run out first. Between 0 and 60 s.
  #tasks_leave_time: 3.0
  # A robot whose node is silent on `worker` for so long goes off duty. Between 0.1 and 3600 s.
  #tasks_silence: 5.0
  # How much faster the clock of one robot may run than that of another. If this is wrong, two
  # robots may have the same task. Between 0 and 49 %.
  #tasks_drift_percent: 5
  # How long a robot must look like the winner before it asks for the task. Raise it in swarms with
  # many hops, where bids come late. Between 0 and 3600 s.
  #tasks_settle: 0.3
  # How often a robot renews its bids from its present position. 0: only for new tasks. Between 0
  # and 86400 s.
  #tasks_rebid_period: 40.0
  # How often robots compare the bids that they know, to replace lost messages. Between 0.02 and
  # 3600 s.
  #tasks_compare_period: 1.0
  # Robots pass on bids of others after a random time up to this. Longer: fewer repetitions. 0: at
  # once. Between 0 and 60 s.
  #tasks_relay_window: 0.04
  # A robot does not pass on bids that it heard others pass on so often. 0: it always does. Between
  # 0 and 1000.
  #tasks_relay_heard: 3
  # A task for several robots that does not find them for so long is left alone for as long. 0:
  # never. Between 0 and 86400 s.
  #tasks_patience: 60.0
  # Track the objects that `detections_3d` reports, and publish the tracks on `tracks`.
  #tracks: false
  # Track objects as with `tracks`, share the tracks with the other robots, and publish the map of
  # objects of all robots on `objects`. All robots need the same `map`, or `map_from_objects`.
  #objects: false
  # For robots that have odometry and no localization: find the frame `map` by objects that several
  # robots see, and publish `map` -> `odom` beside the odometry. Implies `objects`.
  #map_from_objects: false
  # Subject by which the swarm decides what each object is, as `<subject>/object_17`. Its labels are
  # those of the detectors. Empty: `objects` has the likeliest label.
  #objects_subject: ""
  # Fixed frame in which the tracks are. Empty: `map`, or `odom` while there is no map.
  #tracks_frame: ""
  # How long detections wait for their transform. Between 0 and 10 s.
  #tracks_wait: 0.5
  # Topic with the covariance of the pose of this robot in that frame: PoseWithCovarianceStamped or
  # Odometry.
  #tracks_pose: amcl_pose
  # Standard deviation of the position of this robot, if `tracks_pose` gives none. Between 0 and 5
  # m.
  #tracks_pose_deviation: 0.05
  # Standard deviation of the heading of this robot, if `tracks_pose` gives none. Between 0 and 3
  # rad.
  #tracks_heading_deviation: 0.02
  # Standard deviation of places whose covariance is 0, as a share of the distance. Between 0.001
  # and 1.
  #tracks_place_deviation: 0.05
  # Topics with the calibration of the cameras whose pictures a detector gets. If an object should
  # be in view and is not detected any more, its track ends. Empty: tracks of objects at rest never
  # end.
  #tracks_camera_info: []
  # Up to this distance, an object in view of a camera is expected to be detected. Between 0.1 and
  # 1000 m.
  #tracks_range: 5.0
  # Probability that an object in view is detected. Between 0.01 and 0.999.
  #tracks_detected: 0.9
  # A track is published only if its detections recur with at least this probability, which keeps
  # out single false ones. The probability that its object exists can be lower. Between 0 and 0.999.
  #tracks_existence_min: 0.8

# One inference_node for each entry. For each:
inference:
#- name: inference_node
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # What the model does. `classification`: it gives evidence on `subject`. `detection`: it finds
  # objects in pictures, and the detections are published on `detections`. One of classification,
  # detection.
  #task: classification
  # The subject on which a classifier gives evidence. A detector has none.
  #subject: ""
  # `frame_id`: the subject is `<subject>/<frame_id>`, for trackers that name each object in the
  # frame of its picture. `fixed`: it is always `subject`. One of fixed, frame_id.
  #subject_from: fixed
  # With `subject_from: frame_id`: how many objects may wait for the model at once. Between 1 and
  # 10000.
  #subjects_max: 32
  # Message type of the sensor: sensor_msgs Image, CompressedImage or LaserScan, or std_msgs
  # Float32MultiArray. One of image, compressed_image, laser_scan, tensor.
  #input: image
  # Topic of the sensor, relative to the namespace. Empty: `image`, `image/compressed`, `scan` or
  # `tensor`, depending on `input`.
  #topic: ""
  # DDS reliability of the subscription to the sensor. `auto`: reliable if all publishers are, which
  # large pictures need, otherwise best effort. One of auto, best_effort, reliable.
  #reliability: auto
  # Path of the ONNX model. Required.
  #model: ""
  # SHA-256 that the model file must have, in hex. Empty: any.
  #model_hash: ""
  # Name under which the robots share the parameters of this model and decide on them. Empty: the
  # model stays as its file is.
  #exchange: ""
  # Path of a .npz file with `inputs` and `labels` that no training saw. New parameters are tried on
  # it before they are used. Empty: they only have to run.
  #held_out: ""
  # How much lower the accuracy of new parameters on the held-out batch may be than that of the
  # present ones. Between 0 and 1.
  #trial_margin: 0.02
  # What the outputs of the model stand for, in order. In swarm.yaml the default is the labels of
  # the subject. A detector may name them itself.
  #labels: []
  # Path of a text file with one label per line, or of a JSON file, instead of `labels`.
  #labels_file: ""
  # Put the labels into each belief. Otherwise only their hash. Can be changed while the node runs.
  #send_labels: true
  # Name of the output with one number for each label. Empty if the model has only one output, and
  # for most detectors.
  #output: ""
  # Layout of the outputs of a detector, as docs/detectors.md lists them. `auto`: recognised from
  # the model. One of auto, yolov5, yolov8, yolox, end_to_end, rtdetr, detr, ssd.
  #detector: auto
  # What turns the logits of the layout `detr` into scores. `auto`: as the model records, otherwise
  # guessed, with a warning. One of auto, sigmoid, softmax.
  #activation: auto
  # A detector publishes only these labels. Empty: all except the background.
  #classes: []
  # A detector reports only what has a higher score. Between 0 and 1. Can be changed while the node
  # runs.
  #score_min: 0.25
  # Of two boxes with the same label that overlap by more (intersection over union), a detector
  # reports the one with the higher score. Between 0 and 1. Can be changed while the node runs.
  #overlap_max: 0.45
  # How many detections in a picture are published at most, those with the highest scores. Between 1
  # and 10000. Can be changed while the node runs.
  #detections_max: 100
  # What the outputs of a classifier are. `scores`: a number between 0 and 1 for each label by
  # itself, as from a Sigmoid. `auto`: as the model records, otherwise `logits`. One of auto,
  # logits, probabilities, log_probabilities, scores.
  #output_kind: auto
  # Logits are divided by it. Set it above 1 if the model is more sure than it is right. Between
  # 0.01 and 100. Can be changed while the node runs.
  #temperature: 1.0
  # How often each label was seen in training; it is divided out of the answer. Empty: all equally
  # often. At least 0.
  #prior: []
  # Lower bound for the log-likelihood of a label, so that no robot can rule one out completely.
  # Between -1000 and -0.1 nats. Can be changed while the node runs.
  #log_likelihood_min: -30.0
  # Order of the axes in the input of the model. `flat`: one pixel after another. One of nchw, nhwc,
  # flat.
  #layout: nchw
  # Colour channels that the model takes, in order. `auto`: `rgb`, and for a detector as its kind is
  # trained. One of auto, rgb, bgr, gray.
  #color: auto
  # Width of the picture that the model takes. 0: as the model says. Required with `layout: flat`.
  # Between 0 and 16384 pixels.
  #input_width: 0
  # Height of the picture that the model takes. 0: as the model says. Required with `layout: flat`.
  # Between 0 and 16384 pixels.
  #input_height: 0
  # How many numbers of a scan or tensor the model takes. 0: as the model says. Between 0 and
  # 100000000 numbers.
  #input_length: 0
  # How an image or scan is scaled to the size of the model. `bilinear` is the filter of OpenCV, and
  # those with antialiasing are the filters of Pillow, for images only. `auto`: as the model
  # records, otherwise `bilinear`. One of auto, nearest, bilinear, bilinear_antialias,
  # bicubic_antialias.
  #resize: auto
  # If picture and model have different proportions: `stretch` the picture, `crop` it to its largest
  # centred part, or put all of it on gray, in the middle (`letterbox`) or in the upper left corner
  # (`letterbox_corner`). `auto`: as the model records, otherwise `stretch`, and for a detector as
  # its kind is trained. One of auto, stretch, crop, letterbox, letterbox_corner.
  #fit: auto
  # Use only this part of the picture, as fractions: left, top, right, bottom. Empty: all of it.
  # Between 0 and 1.
  #crop: []
  # Factor for each value, before `mean` and `std`. 0: 1/255 for 8-bit and 1/65535 for 16-bit
  # pixels, otherwise 1. Between -1000000000 and 1000000000.
  #scale: 0.0
  # Subtracted after scaling: one number for all channels, or one for each. Empty: 0, or as the
  # model records if `scale` and `std` are not set either.
  #mean: []
  # Divisor after `mean`: one number for all channels, or one for each. Empty: 1, or as the model
  # records if `scale` and `mean` are not set either. At least 1e-09.
  #std: []
  # Replaces pixels of a float picture that are not finite, before scaling. Between -1000000000 and
  # 1000000000.
  #nan_value: 0.0
  # Replaces ranges that are no measurement: NaN, or outside `range_min` and `range_max` of the
  # message. Infinity always becomes `range_max`. One of range_max, range_min, zero.
  #scan_nan: range_max
  # Longer ranges are cut to this. 0: to `range_max` of the message. Between 0 and 100000 m.
  #scan_range_max: 0.0
  # Larger pictures are refused; compressed ones before they are unpacked. Between 1 and 268435456
  # pixels.
  #image_pixels_max: 16777216
  # Execution providers of onnxruntime, in order of preference.
  #providers: [CPUExecutionProvider]
  # Options of the execution providers, each as `<provider>.<option>=<value>`, such as
  # `tensorrt.trt_fp16_enable=true` or `openvino.device_type=GPU`.
  #provider_options: []
  # Threads within one operator of the model. 0: one for each core. Between 0 and 256 threads.
  #threads_intra: 1
  # Threads across the operators of the model. Between 0 and 256 threads.
  #threads_inter: 1
  # Let idle threads of onnxruntime spin. The model gets a little faster, and all other nodes
  # slower.
  #spin: false
  # Test runs on zeros at start, so that the first frame is not slow. Between 1 and 100 runs.
  #warm_up_runs: 3
  # How often the model runs at most. Of faster frames it takes the newest. 0: no limit. Between 0
  # and 10000 Hz. Can be changed while the node runs.
  #rate_max: 30.0
  # Diagnostics warn if no frame came for so long. 0: never. Between 0 and 86400 s. Can be changed
  # while the node runs.
  #input_timeout: 5.0
  # How to find the places of detected objects, which are published on `detections_3d`. `depth`: by
  # a depth image; `scan`: by a laser scan; `cloud`: by a point cloud; `ground`: the objects stand
  # on the ground; `size`: their heights are known. One of none, depth, scan, cloud, ground, size.
  #places: none
  # Topic of the depth image (raw or `compressedDepth`), scan or point cloud. Empty:
  # `depth/image_raw` beside the picture, `scan` or `points`.
  #places_topic: ""
  # Topic with the calibration of the camera. Empty: `camera_info` beside the picture.
  #places_camera_info: ""
  # Frame of the robot with z up. Empty: `base_footprint`, or else `base_link`.
  #places_frame: ""
  # Height of the ground in that frame; negative if the frame is above the floor. Between -100 and
  # 100 m.
  #places_ground: 0.0
  # Heights of the objects, for `places: size`: `<label>=<m>`, as in `person=1.7`.
  #places_heights: []
  # Labels of round objects, which touch the ground under their middle, for `places: ground`.
  #places_round: []
  # Standard deviation of the depth at 1 m. It grows with the square of the distance. Between 0 and
  # 1 m.
  #places_depth_deviation: 0.0025
  # Standard deviation of the direction in which the camera looks. Between 0 and 0.5 rad.
  #places_camera_deviation: 0.01
  # How long detections wait for the depth image, scan, cloud or transform that belongs to their
  # image. Between 0 and 10 s.
  #places_wait: 0.5

# Language models that judge a subject: one agent_node for each entry. For each:
judges:
#- name: agent_node
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # The subject on which the model gives evidence. Required.
  #subject: ""
  # What the model is asked, such as `Is the door open?`. It chooses one of the labels. Required.
  #question: ""
  # URL of an OpenAI-compatible API, such as `http://127.0.0.1:8080/v1`. Required.
  #endpoint: ""
  # Name of the model, as the endpoint calls it. Empty: the endpoint has only one.
  #model: ""
  # Environment variable with the API key. Empty: see `key_file`.
  #key_variable: ""
  # File with the API key, and nothing else. Empty: there is none.
  #key_file: ""
  # Further fields of each request, as a JSON object. `null` takes a field out.
  #request: ""
  # An answer that takes longer is none. Between 0.1 and 3600 s.
  #timeout: 30.0
  # Time from one judgement to the next. Between 0.1 and 86400 s. Can be changed while the node
  # runs.
  #period: 10.0
  # How often the model is asked for one judgement, each time with the labels in another order.
  # Between 1 and 100.
  #asks: 4
  # YAML file with examples whose answers are known, by which the model is calibrated at the start.
  # Empty: its answers count little.
  #examples: ""
  # What the robots are asked to remember for the model, in words; needs `consensus.memory`. Empty:
  # nothing.
  #recall: ""
  # Kinds of memories that the model gets. With `decision` it hears its own answers again.
  #recall_kinds: [note, object]
  # Most memories that the model gets. Between 1 and 100.
  #recall_count: 5
  # The model gets no older memories. 0: of any age. Between 0 and 1000000000 s.
  #recall_age_max: 0.0
  # The pictures that the model gets: sensor_msgs Image, CompressedImage or none. One of none,
  # image, compressed_image.
  #input: none
  # Topic of the pictures, relative to the namespace. Empty: `image` or `image/compressed`.
  #topic: ""
  # DDS reliability of the subscription to the pictures, as for inference_node. One of auto,
  # best_effort, reliable.
  #reliability: auto
  # Larger pictures are made smaller before they are sent. Between 16 and 8192 pixels.
  #picture_side_max: 1024

# Who carries out the tasks of the robots; parameters of nav_worker.
worker:
  # Who carries out the tasks of the robots. `nav2`: `nav_worker`, which drives them with Nav2.
  # `none`: a program of yours. `worker: nav2` says just this. One of none, nav2.
  #type: none
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # Frame of the places of tasks.
  #map_frame: map
  # Frame of the robot. Empty: `base_footprint` or `base_link`, with `<robot>/` in front where there
  # is such a frame.
  #base_frame: ""
  # A robot whose last transform is older takes no tasks. Between 0.1 and 3600 s.
  #localization_timeout: 2.0
  # Average speed of the robot, for its bids. Between 0.001 and 1000 m/s.
  #speed: 0.5
  # Work that it does in a second, for its bids. Between 1e-06 and 1000000000.
  #rate: 1.0
  # What it can carry. Between 0 and 1000000000 kg.
  #payload: 0.0
  # What it can do, beside the capabilities of `works`.
  #capabilities: []
  # What is called at the place of a task that needs a capability:
  # `<capability>=action:<name>:<package>/action/<Type> {<field>: <value>}`, likewise `service:` and
  # `topic:`.
  #works: []
  # An action or service of `works` that takes longer has failed. Between 0.1 and 86400 s.
  #work_timeout: 600.0
  # How close the robot must come to the place of a task. Between 0.01 and 100 m.
  #place_tolerance: 1.0
  # A robot gives the task up if for so long it has not moved and Nav2 has started no recovery.
  # Between 1 and 3600 s.
  #stuck_timeout: 30.0
  # How long the robot takes no tasks after one that it could not carry out. Doubles up to 60 s with
  # each further one. Between 0 and 60 s.
  #failure_pause: 5.0
  # Share of a full battery below which it takes no tasks and gives back what it has. 0: the battery
  # does not count. Between 0 and 1.
  #battery_reserve: 0.2
  # Share of a full battery at which it takes tasks again. Between 0 and 1.
  #battery_charged: 0.5
  # Unit of `percentage` in `battery_state`: `fraction` (0 to 1), `percent` (0 to 100), or `auto`,
  # which infers it from the readings. One of auto, fraction, percent.
  #battery_unit: auto
  # How far it gets on a full battery. It bids only for what is in reach. 0: not known. Between 0
  # and 1000000000 m.
  #battery_range: 0.0

# The gate that holds each robot while a stop holds.
velocity_gate:
  # Run `velocity_gate` between the controller and the base of each robot.
  #enabled: false
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # Type of the velocities for the base. `auto`: the type that the base subscribes to. The input
  # always follows its publishers. One of auto, twist, twist_stamped.
  #message: auto
  # A robot stops when its `consensus_node` is silent, or has heard no majority, for longer. 0: it
  # may go on alone. Between 0 and 60 s.
  #silence: 1.0
  # A robot that is slower by both the twist and the pose of its odometry is at rest. Between 0 and
  # 1 m/s.
  #linear_at_rest: 0.01
  # Likewise, turning. Between 0 and 1 rad/s.
  #angular_at_rest: 0.02

# The simulated world, in MuJoCo (`swarm sim FILE --ros`) and in Gazebo (`--gazebo`).
simulation:
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # Seed for the places of objects and robots. Between 0 and 2147483647.
  #seed: 1
  # How many objects stand in the world. Between 1 and 12.
  #objects: 8
  # Where robots begin: x and y in m and yaw in rad for each, from the lower left corner of an area
  # of 10 m x 8 m. Empty: drawn from the seed, in reach of each other. Between -10 and 10.
  #starts: []
  # How much faster than real time the world runs, if this machine can. 0: as fast as it can.
  # Between 0 and 100. Can be changed while the node runs.
  #real_time_factor: 1.0
  # How often `/clock` is published, in time of the world, rounded to steps of 5 ms. Between 1 and
  # 200 Hz.
  #clock_rate: 100.0
  # How often odometry is published, in time of the world. 0: never. Between 0 and 100 Hz.
  #odom_rate: 20.0
  # How often each lidar scans, in time of the world. 0: never. Between 0 and 100 Hz.
  #scan_rate: 10.0
  # How often each camera takes a picture if somebody subscribes, in time of the world. 0: never;
  # then nothing has to render. Between 0 and 100 Hz.
  #camera_rate: 10.0
  # Frame of the world on `/tf`, e.g. `map`: the robots know where they are in it without error.
  # Empty: none, for a localization of your own.
  #map_frame: ""
  # Velocity topic of the robots, e.g. `cmd_vel`, if `sim_node` is to offer `navigate_to_pose` for
  # each of them in place of Nav2. Empty: it does not. `worker: nav2` sets `cmd_vel`.
  #navigator: ""
  # How far frames between robots reach in the open. Between 0 and 1000 m.
  #radio_range: 8.0
  # A wall in the line of sight counts like so many metres more. Between 0 and 1000 m.
  #radio_wall: 2.0
  # Width of the pictures. Between 16 and 1280 pixels.
  #image_width: 64
  # Height of the pictures. Between 16 and 960 pixels.
  #image_height: 48

# What robots decide on, and how. The policy of 'sign' also applies to 'sign/object_17'.
subjects:
  sign:
    # The possible answers, in the order of the outputs of the models. Empty: the labels that its
    # classifiers record, or without classifiers it is decided only by proposals.
    labels: [stop, yield, go]
    # Path of a text file with one label per line, or of a JSON file, instead of `labels`.
    #labels_file: ""
    # How firm an answer is: `fused` never waits for a majority, `agreed` needs no leader and
    # tolerates robots that lie, `committed` goes into the replicated log. One of fused, agreed,
    # committed.
    #level: committed
    # Probability that the best label must reach. Between 0 and 1.
    #confidence: 0.8
    # How many robots must have evidence: `majority`, `all` or a number.
    #quorum: majority
    # Once there is a quorum, wait so long for robots that are alive and have no evidence yet.
    # Between 0 and 60 s.
    #settle: 0.05
    # Time from the first evidence until `on_deadline` applies. Between 0.01 and 3600 s.
    #deadline: 1.0
    # At the deadline with a quorum: `decide` takes the best label although it has less than
    # `confidence`, `give_up` decides nothing. One of decide, give_up.
    #on_deadline: decide
    # `on_change`: decide again when new evidence favours another label. `never`: a decision stays.
    # One of never, on_change.
    #revise: never
    # Older evidence does not count. 0: no limit. Between 0 and 86400 s.
    #evidence_age_max: 2.0
    # Evidence of this age counts half, of twice this age a quarter. 0: it does not fade. Not for
    # level `agreed`. Between 0 and 86400 s.
    #half_life: 0.0
    # How evidence spreads: `exact` sends that of each robot to all (up to a few hundred robots),
    # `averaging` sends sums (swarms of any size), `robust` also outvotes `liars`. The last two are
    # for level `fused`. One of exact, averaging, robust.
    #gossip: exact
    # With `gossip: robust`: how many robots may lie. 0: a quarter of the others. The status is
    # NOT_ROBUST while too few robots hear each other for that. Between 0 and 127 robots.
    #liars: 0
    # How evidence is combined: `log_linear` (product of likelihoods), `linear` (mean, more
    # cautious) or `median`. Level `agreed` also has `plurality`, `weighted_plurality`,
    # `trimmed_mean` and your own rules as `package.module:function`.
    #fusion: log_linear
    # Level `agreed`: how many robots must make the same proposal. 0: one more than may lie, or one
    # if none does. Between 0 and 256 robots.
    #support: 0

# Streams of the event log, which each robot keeps on its disk.
streams:
  #events:
    # ROS topic whose messages are captured into the stream, relative to the namespace of the robot.
    # Empty: only what programs write.
    #topic: ""
    # Size of the stream on the disk. Beyond it, the oldest records go. Between 1000000 and
    # 1000000000000 bytes.
    #bytes_max: 67108864
    # Older records go. 0: none goes for its age. Between 0 and 3153600000 s.
    #age_max: 0.0
    # Largest record. Larger ones are refused. Between 1 and 16777216 bytes.
    #record_bytes_max: 1048576
    # Keep only the newest record of each key.
    #compacted: false
    # How many robots hold the stream: the one that writes it, and others that keep it in case that
    # one is lost. Between 1 and 9.
    #copies: 1
    # An append is answered when so many robots have the records on their disks, up to `copies`. 0:
    # at once, before any has. Between 0 and 9.
    #acks: 1
    # ROS topic on which the messages of the stream are published, from the oldest on, while
    # somebody subscribes. Empty: none.
    #play: ""
    # Pace of `play`, times that of the original. Between 0.01 and 1000000.
    #play_speed: 1.0

# What may leave a robot of what it remembers, and when it is forgotten; for each kind.
memories:
  #note:
    # Other robots may know them.
    #shared: true
    # Only these robots may know them. Empty: all.
    #shared_with: []
    # Other robots may know only what is older than this. Between 0 and 3153600000 s.
    #shared_after: 0.0
    # Other robots may not know what happened in this rectangle or at an unknown place: x and y of
    # one corner in the frame of the map, then of the opposite one. In m.
    #private_area: []
    # Older ones are forgotten. 0: none is for its age. Between 0 and 3153600000 s.
    #keep: 0.0

# What language models may change through `swarm mcp`.
agents:
  # Changes that an assistant may make through `swarm mcp`: names of tools, such as `stop_robots`,
  # or with what they may change, such as `propose:mode`. Empty: none.
  #grants: []
  # Changes that an assistant may make if a person says yes each time (`swarm approve`), named like
  # `grants`. Those that both name wait for the yes, too.
  #confirm: []
  # How long a change waits for the yes. Many assistants give up on a tool after 60 s. Between 1 and
  # 86400 s.
  #confirm_timeout: 50.0
