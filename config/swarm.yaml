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
#       host: scout.local                # or an IPv4 address; for the doctor and Prometheus
#       consensus: {weight: 0.5}
#       inference: {rate_max: 5 Hz}      # for all nodes below; a list replaces them
robots: 3

# How the robots find each other.
network:
  # DDS domain of the robots' ROS graph (ROS_DOMAIN_ID). -1: taken from the environment. Between -1
  # and 232.
  #domain_id: -1
  # Where robots look for each other: `localhost` (this machine), `subnet` (the local network),
  # `off` (nowhere), or `system_default` (as ROS is configured). One of localhost, subnet, off,
  # system_default.
  #discovery: localhost
  # Addresses of other hosts to look for robots on, in addition to `discovery`.
  #static_peers: []
  # Network interface between the robots, by name or IPv4 address. Empty: all.
  #interface: ""
  # The middleware (RMW_IMPLEMENTATION). `default`: the default of the ROS installation. One of
  # default, rmw_fastrtps_cpp, rmw_cyclonedds_cpp, rmw_zenoh_cpp.
  #middleware: default
  # For Fast DDS. `default`: nodes that receive images use shared memory, the others only UDP.
  # `udp`: no node uses shared memory. `shared_memory`: all nodes use it, and a killed node can
  # block the others. One of default, udp, shared_memory.
  #transport: default
  # How frames travel between robots. `shared`: in one ROS graph of all robots. `private`: on a DDS
  # participant of their own, and each robot's graph stays on the robot. `zenoh`: likewise, but by
  # Zenoh. A swarm on several hosts has `private` by default, unless it is `open`. Must be the same
  # on all robots. One of shared, private, zenoh.
  #link: shared
  # Domain of the link, unless it is `shared`. -1: the domain of the graph plus 50 if that is at
  # most 50, else minus 50. Between -1 and 232.
  #link_domain_id: -1
  # For a robot with several computers, unless the link is `shared`: the internal network interface
  # that its graph may use, by name or IPv4 address. Empty: only loopback.
  #graph_interface: ""
  # For `link: zenoh`: routers through which all frames travel, each `host`, `host:port` or an
  # endpoint of Zenoh. The first that answers is used. Empty: peer to peer.
  #routers: []
  # For `link: zenoh`: directory with `ca.pem`, `<name>.pem` and `<name>.key` for mutual TLS,
  # relative to swarm.yaml. Empty: no TLS.
  #certificates: ""
  # For `link: zenoh`: a Zenoh configuration file, relative to swarm.yaml, that replaces the other
  # keys of the link except `certificates`.
  #zenoh_config: ""
  # Mark the packets of urgent frames (DSCP), so that Wi-Fi sends them before video and downloads.
  # Bulk data and other ROS topics stay unmarked.
  #dscp: true
  # For `link: zenoh`, whose QUIC connections cannot be marked: also connect peers by plain UDP, for
  # the frames that `dscp` marks. Must be the same on all robots and stations.
  #zenoh_dscp: false
  # Let every host that reaches a robot read and command the swarm. Without it, a swarm on several
  # hosts needs keys, and any other swarm is bound to loopback.
  #open: false

# Where robots keep their data.
storage:
  # Directory in which the robots store their logs, relative to swarm.yaml. Empty: the user's state
  # directory.
  #folder: ""
  # Action if a robot's log is damaged: `rejoin` moves the damaged files aside and starts the robot
  # without its log, as a non-voter; `refuse` does not start it. One of rejoin, refuse.
  #on_damage: rejoin

# Keys with which robots sign their messages.
keys:
  # Directory with the keys from `swarm keys`, relative to swarm.yaml: `public.yaml` and the robot's
  # key file. Empty: `keys` for a swarm on several hosts, unless it is `open`; else no keys.
  #folder: ""

# Robots and stations that made their own key, each with its role.
members:
  #alice:
    # Its public key, as `swarm keys FILE --own NAME` prints it. Required.
    #key: ""
    # `robot`, or the role of a station: `operator`, `observer` or a name from `roles`.
    #role: robot

# Roles besides robot, operator and observer. A value may be just the list of rights.
roles:
  #pilot:
    # What the role may do, such as `add_task` or `propose:mode`. Every role may stop the fleet.
    #rights: []

# Other names and QoS. A value is a new name, relative to the namespace of each robot or absolute,
# or a mapping: {name: ..., depth: 50, reliability: reliable}.
topics:
  # Topic. Beliefs of the model of this robot, from inference_node or agent_node to consensus_node.
  #belief: belief
  # Topic. Measurements of this robot for the subjects of numbers, to consensus_node.
  #measurement: measurement
  # Topic. What this robot's cameras see of each zone, from inference_node to consensus_node.
  #zone_view: zone_view
  # Topic. Detections in the images of this robot.
  #detections: detections
  # Topic. The images with the boxes of the detections, while there is a subscriber.
  #detections_image: detections_image
  # Topic. The headers of a detector's images that show nothing.
  #blind_images: blind_images
  # Topic. Decisions of the swarm, as this robot learns of them.
  #decision: decision
  # Topic. The present answer on each subject and how long it is valid, repeated for subscribers.
  #answers: answers
  # Topic. The decisions on subjects of numbers, with their values and margins as floats.
  #estimate: estimate
  # Topic. State of the swarm, as this robot sees it.
  #swarm_status: swarm_status
  # Topic. Traffic of this robot, and the loss, round-trip time and lag of its links.
  #radio_status: radio_status
  # Topic. Why a node of this robot publishes no beliefs or measurements.
  #inference_status: inference_status
  # Topic. Belief rate limit while the byte budget is exhausted.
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
  # Topic. A second input of velocity_gate, for a joystick with the other type of Twist.
  #cmd_vel_in_aux: cmd_vel_in_aux
  # Topic. Why velocity_gate must hold this robot; empty to release it.
  #hold_motion: hold_motion
  # Topic. Availability and position of this robot's worker.
  #worker: worker
  # Topic. Battery level of this robot's worker, and its reason for a pause.
  #worker_condition: worker_condition
  # Topic. Tasks that this robot has to do.
  #task_order: task_order
  # Topic. Steps of transports, and tasks with a location or heading, that this robot has to do.
  #task_step: task_step
  # Topic. What this robot's worker has to do without a task.
  #worker_directive: worker_directive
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
  # Topic. Detections of this robot, with their positions.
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
  # Topic. Address and secrets of the socket for clients on the same host.
  #local_channel: local_channel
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
  # Topic. The map of the site for RViz and Foxglove.
  #site_map: /site_map
  # Topic. Odometry of the base, for velocity_gate and the markers.
  #odom: odom
  # Topic. In a simulation: which frames arrive where.
  #radio_links: /radio_links
  # Topic. A goal from RViz.
  #route_goal_pose: route_goal_pose
  # Topic. The pose uncertainty.
  #amcl_pose: amcl_pose
  # Topic. The pose uncertainty of slam_toolbox.
  #pose: pose
  # Topic. Shows the floor that an obstacle takes.
  #scan: scan
  # Topic. Nav2's map, to compare with the site.
  #map: map
  # Topic. The limit of the present edge.
  #speed_limit: speed_limit
  # Topic. Whether the worker keeps the robot in place.
  #keep_place: keep_place
  # Topic. The worker's pose at a dock, while the localization is silent.
  #odometry_pose: odometry_pose
  # Topic. Why the robot stands.
  #drive_status: drive_status
  # Topic. The pose, from the driver.
  #route_pose: route_pose
  # Topic. The goal, from the driver.
  #route_goal: route_goal
  # Topic. Where this robot may drive.
  #held_path: held_path
  # Topic. The goal whose path the driver follows.
  #path_confirmation: path_confirmation
  # Topic. Who needs this robot's place.
  #place_demand: place_demand
  # Topic. An obstacle to look for.
  #obstacle_query: obstacle_query
  # Topic. What the driver sees.
  #obstacle_report: obstacle_report
  # Topic. True parks all robots.
  #park_all: park_all
  # Topic. True confirms the step at which this robot waits.
  #confirm_button: confirm_button
  # Topic. The model files that the inference nodes must run or try.
  #model_assignments: model_assignments
  # Topic. The file that an inference node runs, and its last trial.
  #model_status: model_status
  # Topic. The keys of the models that `swarm tune` has set.
  #model_calibration: model_calibration
  # Topic. The images that change a belief.
  #thumbnail: thumbnail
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
  # Service. Store a memory on this robot. Needs `memory`.
  #remember: remember
  # Service. Search the memories of the robots. Needs `memory`.
  #recall: recall
  # Service. Change the shared state.
  #shared_change: shared_change
  # Service. Read the shared state.
  #shared_read: shared_read
  # Service. Add a task at a place.
  #add_task: add_task
  # Service. Add a task that has data, or is at an object of the map.
  #add_task_with_data: add_task_with_data
  # Service. Add a transport, or a task with a location name or a heading.
  #add_task_with_places: add_task_with_places
  # Service. Add a task for one robot, or a transport with confirmations.
  #add_task_with_terms: add_task_with_terms
  # Service. Confirm the step at which a transport waits.
  #confirm_step: confirm_step
  # Service. Say where the load of a waiting transport is.
  #resolve_transport: resolve_transport
  # Service. Cancel a task.
  #cancel_task: cancel_task
  # Service. List tasks.
  #list_tasks: list_tasks
  # Service. Explain why tasks wait or were awarded, and list the workers.
  #explain_work: explain_work
  # Service. Report the result of a task of this robot.
  #report_task: report_task
  # Service. Begin, signal, cancel and forget missions.
  #change_mission: change_mission
  # Service. Query a mission.
  #query_mission: query_mission
  # Service. List missions.
  #list_missions: list_missions
  # Service. Submit this robot's trained parameters for a shared model.
  #contribute_model: contribute_model
  # Service. Read the current parameters of a shared model.
  #read_model: read_model
  # Service. Merge contributions, try the result and decide on it.
  #merge_model: merge_model
  # Service. Try other parameters in the model of an inference_node. A new name is relative to the
  # node.
  #adopt_model: adopt_model
  # Service. Commit a signed change of keys (`swarm keys`). Only with keys.
  #change_keys: change_keys
  # Service. Read the public keys and their changes. Only with keys.
  #list_keys: list_keys
  # Service. Read the data for a backup.
  #backup: backup
  # Service. Acknowledge a finding about past events.
  #acknowledge_finding: acknowledge_finding
  # Service. List the locations of the site, or look one up.
  #list_locations: list_locations
  # Service. Let this robot leave its last goal, and park.
  #park: park
  # Service. List routes and closed areas.
  #list_routes: list_routes
  # Service. Close or reopen an area.
  #close_area: close_area
  # Service. Clear a lost robot.
  #clear_robot: clear_robot
  # Service. Let a person drive a robot.
  #set_manual: set_manual
  # Service. List schedules.
  #list_schedules: list_schedules
  # Service. Create, delete, pause, resume or trigger a schedule.
  #change_schedule: change_schedule
  # Service. List searches and questions.
  #list_searches: list_searches
  # Service. Start or cancel a search, or answer a question.
  #change_search: change_search
  # Service. List what each robot does, and when tasks are expected to be done.
  #list_fleet: list_fleet
  # Service. Give an order to one robot, park or release all, or change a location.
  #control_fleet: control_fleet
  # Service. Add a task or begin a mission, once for each name.
  #dispatch_work: dispatch_work
  # Service. Read tasks, missions or their events with all fields.
  #read_work: read_work
  # Service. Roll out a model file, or take it back.
  #change_model: change_model
  # Service. List the model files that the robots run or try.
  #list_models: list_models
  # Service. Change the policies of all robots (`swarm tune`).
  #tune_policies: tune_policies
  # Service. List the policies in force on this robot.
  #list_policies: list_policies
  # Service. Name the requester of an order, a control or a stop.
  #name_requester: name_requester
  # Service. Read the image behind a belief.
  #read_thumbnail: read_thumbnail
  # Action. Wait for the decision on a subject.
  #decide: decide
  # Action. Drive this robot to a place; Nav2 offers it.
  #navigate_to_pose: navigate_to_pose
  # Action. Dock this robot; Nav2 offers it.
  #dock_robot: dock_robot
  # Action. Undock this robot; Nav2 offers it.
  #undock_robot: undock_robot
  # Action. Begin a mission and wait for its end.
  #run_mission: run_mission
  # Action. Drive with right of way.
  #navigate_on_route: navigate_on_route
  # Action. Follow a path; Nav2 offers it.
  #follow_path: follow_path

# How the nodes of a robot are divided into processes, and supervised.
processes:
  # Run the inference nodes in the process of consensus_node. This saves memory, but a crash in the
  # native code of a model also ends consensus_node, and images do not use shared memory. All other
  # nodes keep their own processes.
  #shared: false
  # `swarm up` restarts a node that makes no progress for this long; at least 3 s. Waiting for a
  # CPU, a disk or a model extends it. 0: never, as a debugger needs. Between 0 and 86400 s.
  #hang_timeout: 30.0

# Parameters of consensus_node.
consensus:
  # Record the robot's events in the streams `decisions`, `evidence`, `objects`, `tasks`,
  # `missions`, `mission_steps`, `members`, `positions`, `stops` and `work_record`.
  #event_streams: true
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # Number format in which robots send updates of parameters. The rounding error is added to the
  # next update. One of float32, float16, int8.
  #model_encoding: float16
  # How contributions are merged: `weighted_mean`, or `trimmed_mean`, which leaves out the
  # `model_trim` largest and smallest values of each number. One of weighted_mean, trimmed_mean.
  #model_merge: weighted_mean
  # With `trimmed_mean`: how many contributions to leave out at each end. This many poisoned
  # contributions are tolerated. Between 0 and 100 robots.
  #model_trim: 0
  # Number of contributions at which the leader merges automatically. 0: only on request. Between 0
  # and 256 robots.
  #model_merge_at: 0
  # Length of a tick, the unit of all protocol timers. Between 0.001 and 1 s.
  #tick: 0.02
  # Time between two heartbeats of the leader. Between 1 and 1000 ticks.
  #heartbeat_ticks: 5
  # Time without a leader before an election. Each robot waits 1 to 2 times as long. Between 2 and
  # 10000 ticks.
  #election_ticks: 30
  # `adaptive`: a leader that answers no probes is replaced before `election_ticks`. `fixed`: it is
  # not. `auto`: `adaptive`, unless `tick`, `heartbeat_ticks` or `election_ticks` is set. With
  # `clock_drift`, it is always `fixed`. One of auto, adaptive, fixed.
  #failover: auto
  # As the leader, hand over to a voter that reaches a majority three times as fast.
  #move_slow_leader: true
  # The reachable robot with the highest priority becomes the leader. Raise it for a robot with
  # mains power or a good radio. Between 0 and 1000.
  #priority: 0
  # With an empty storage, never begin a new log, and vote only after the swarm has readmitted this
  # robot. Without it, the robot learns that from any peer that has the log. Ignored if a log
  # exists.
  #rejoin: false
  # Maximum number of voters, initially the first of `robots`. The others replicate the log and
  # replace lost voters. 0: all robots vote, and none is replaced. Must be the same on all robots.
  # Between 0 and 99.
  #voters_max: 5
  # Silence after which a voter is replaced by a robot that has the log. Between 1 and 86400 s.
  #replace_after: 30.0
  # Maximum clock drift between two robots. With a known bound, the leader answers reads without
  # contacting the others. -1: unknown. Must be the same on all robots. Between -1 and 50 %.
  #clock_drift: -1
  # Number of applied entries after which a snapshot replaces the log. Between 10 and 10000000
  # entries.
  #snapshot_entries: 10000
  # Total size of applied entries after which a snapshot replaces the log. Between 10000 and
  # 1073741824 bytes.
  #snapshot_log_bytes: 16777216
  # Entries before a snapshot that stay in memory for robots that lag slightly. Between 0 and
  # 1000000 entries.
  #trailing_entries: 1000
  # Time between two presence messages to a robot's neighbours. It grows by up to 75 % in a swarm
  # that is crowded or at rest. Between 0.05 and 60 s.
  #presence_period: 0.5
  # Silence after which a robot no longer counts as alive, unless other robots can reach it. Between
  # 0.1 and 600 s.
  #peer_timeout: 2.0
  # `open`: robots that swarm.yaml does not list may join as guests; if the swarm has keys, they
  # need a key. Guests take part at level `fused`, and can be admitted to the log without a restart.
  # Must be the same on all robots. One of closed, open.
  #membership: closed
  # Maximum number of tracked robots, including guests and departed robots. Further robots are
  # refused. Between 1 and 1000 robots.
  #members_max: 256
  # How long a dead or departed guest is tracked. Between 10 and 86400 s.
  #member_keep: 600.0
  # Time between two liveness probes. A robot is probed after it has been silent for half of
  # `peer_timeout`. Between 0.05 and 60 s.
  #probe_period: 0.5
  # Time without an answer to a probe after which other robots are asked to probe. Must be less than
  # half of `probe_period`. Between 0.01 and 29 s.
  #probe_timeout: 0.15
  # Minimum number of probe periods that a suspected robot has to answer before it is declared dead.
  # With more than 10 robots, the time grows with the logarithm of their number. Between 1 and 100
  # periods.
  #suspicion_multiplier: 4
  # Factor that extends the suspicion timeout while only one robot fails to reach the suspect.
  # Between 1 and 100.
  #suspicion_stretch: 6
  # Time between two full synchronizations of the member list with another robot. Between 0.5 and
  # 3600 s.
  #sync_period: 30.0
  # How long a starting robot listens for another robot with the same name, and for what its peers
  # know of its last boot. Use at least four times the largest radio delay. 0: disabled. Between 0
  # and 60 s.
  #name_probe: 1.0
  # A decision from beliefs that is not committed within this time becomes NO_QUORUM. Between 0.05
  # and 60 s.
  #proposal_timeout: 1.0
  # How long the other robots wait for the leader to propose a decision before they do. Between 0
  # and 10 s.
  #propose_patience: 0.1
  # Interval at which neighbours compare their evidence on open subjects and resend what is missing.
  # It is also the length of a round of `averaging` and `robust`. Between 0.02 and 60 s. Can be
  # changed while the node runs.
  #belief_resend: 0.2
  # Weight of this robot's evidence. Level `agreed` uses the value in swarm.yaml and ignores later
  # changes. Between 0.001 and 1000. Can be changed while the node runs.
  #weight: 1.0
  # Fault model of level `agreed`: faulty robots may do anything (`byzantine`, needs n >= 3f + 1
  # robots for f faulty ones) or only stop (`crash`, n >= 2f + 1). `auto`: `byzantine` with keys,
  # `crash` without. Must be the same on all robots, like all `agreed_...`. One of auto, byzantine,
  # crash.
  #agreed_faults: auto
  # How many robots may be faulty at level `agreed`. -1: as many as possible. Between -1 and 127
  # robots.
  #agreed_faults_max: -1
  # Time without progress after which a robot retransmits at level `agreed`. It doubles with each
  # retransmission. Between 0.005 and 60 s.
  #agreed_resend: 0.1
  # How many epochs of one subject may run at once at level `agreed`. Between 1 and 64 epochs.
  #agreed_window: 4
  # How many epochs may run at once at level `agreed`, over all subjects. Between 1 and 10000.
  #agreed_instances_max: 256
  # Action against a robot that is proven to have signed contradictory statements: `report`
  # publishes the proof, `exclude` also removes the robot from the swarm. One of report, exclude.
  #agreed_on_equivocation: report
  # Maximum size of the batch of messages in a frame. Larger batches from other robots are dropped.
  # Between 1000 and 1000000 bytes.
  #frame_bytes_max: 60000
  # Maximum size of a value in a proposal, the key-value store and the shared state. Between 1 and
  # 500000 bytes.
  #value_bytes_max: 32768
  # Byte budget: the maximum send rate of this robot, counted as in docs/traffic.md. Urgent messages
  # go first, and others are sent less often. 0: no budget. Between 0 and 1000000000 bytes/s.
  #bytes_per_second: 0
  # Maximum burst of the byte budget after an idle period. 0: one second of the budget, or slightly
  # more than the largest frame. Between 0 and 1000000000 bytes.
  #burst_bytes: 0
  # Like `bytes_per_second`, but every copy of a frame counts, as do acknowledgements and resent
  # pieces. 0: no budget. Between 0 and 1000000000 bytes/s.
  #radio_bytes_per_second: 0
  # Batches of at least this size are compressed (zstd) if that saves space. 0: no compression.
  # Every robot can read compressed batches. Between 0 and 1000000 bytes.
  #compress_min_bytes: 500
  # Batching delay of frames with evidence or bulk data, except the first after an idle period.
  # Elections and log entries are never delayed. In a series of key-value changes at the leader, the
  # other robots learn of the last commit this much later. Between 0 and 1 s.
  #linger: 0.002
  # On links that lose packets, resend the frames that a decision, stop or route waits for within a
  # round trip or two, and catch up at once after roaming. A congested channel suspends this.
  #loss_repair: true
  # Maximum number of undecided subjects on a robot. Evidence on further subjects is refused.
  # Between 1 and 1000000.
  #subjects_open_max: 1024
  # Longest time between two messages on `swarm_status`. Changes are published at once. Between 0.1
  # and 60 s. Can be changed while the node runs.
  #status_period: 1.0
  # DDS reliability of the frames between robots. The protocols retransmit lost messages themselves.
  # One of best_effort, reliable.
  #frames_reliability: best_effort
  # DDS history depth of the frames between robots. Between 1 and 10000 frames.
  #frames_depth: 200
  # For simulations: the topic that lists the working radio links, `/radio_links` of sim_node.
  # Frames on other links are dropped. Empty: no simulated radio.
  #radio: ""
  # How many past decisions a late subscriber of `decision` gets. Between 1 and 10000 messages.
  #decision_depth: 100
  # Let Python clients on this host send their requests over a Unix socket, which is faster than the
  # services. It is always off under DDS Security.
  #local_channel: true
  # How many past changes a late subscriber of `key_events` gets, and how far a slow one may fall
  # behind. 0: disables the topic. Between 0 and 10000 messages.
  #key_events_depth: 1000
  # All robots stop if this robot receives nothing on `stop_button` for this long. 0: no timeout.
  # Between 0 and 60 s.
  #stop_button_timeout: 0.0
  # This member cannot move, such as a computer that only votes. During a stop it reports rest
  # without a `velocity_gate`. In swarm.yaml, set it only in the member's own entry.
  #stationary: false
  # Time between two comparisons of the shared state with the other robots. Up to 8 times as long
  # while nothing changes. Between 0.02 and 3600 s.
  #shared_digest_period: 0.5
  # Memory limit of the shared state. Local writes beyond it are refused; twice as much is accepted
  # from other robots. Must be the same on all robots. Between 10000 and 268435456 bytes.
  #shared_bytes_max: 16777216
  # Silence after which the other robots drop a robot's metadata from the shared state. It can still
  # return. 0: never. Between 0 and 31536000 s.
  #shared_retire_after: 86400.0
  # Maximum lead of another robot's clock that this robot's logical clock adopts. Between 0.001 and
  # 86400 s.
  #shared_clock_ahead_max: 60.0
  # How far a slow subscriber of `shared_events` may fall behind. 0: disables the topic. Between 0
  # and 10000 messages.
  #shared_events_depth: 1000
  # Directory for recordings of all inputs of this robot, one file per boot, for `swarm replay`.
  # Empty: no recording. Not possible with shared models.
  #record: ""
  # Store events and notes from programs as memories, and answer `swarm recall`.
  #memory: false
  # Embedding model for semantic search: a directory, or a name on the Hugging Face hub such as
  # `Xenova/all-MiniLM-L6-v2`. Empty: keyword search.
  #memory_model: ""
  # Topic of a camera in `tracks_camera_info`, Image or CompressedImage, from which memories of
  # objects get a thumbnail. Empty: no thumbnails.
  #memory_camera: ""
  # Maximum number of automatic memories, and separately of notes; the oldest are deleted. Between
  # 100 and 10000000 memories.
  #memory_count_max: 100000
  # Maximum size of the memories on disk: half for automatic memories, and half for notes. Between
  # 1000000 and 1000000000000 bytes.
  #memory_bytes_max: 536870912
  # Missions that this robot can run: `package.module:function`, or
  # `<name>=package.module:function`.
  #missions: []
  # Activities that this robot can run for missions, written like `missions`, or `<name>=action:<ROS
  # action>:<package>/action/<Type>`. Add `{<field>: $token}` to put the activity's token into a
  # field of the goal.
  #activities: []
  # Names of activities that cause no motion and keep running during a stop of all robots.
  #harmless_activities: []
  # Silence after which another robot takes over a robot's missions. Between 0.5 and 3600 s.
  #mission_lease: 5.0
  # Maximum number of concurrent activities on this robot. Between 1 and 1000.
  #mission_activities_max: 16
  # How tasks are allocated: `cbba` by bids; `greedy` and `optimal` by the same calculation on each
  # robot, greedily or as the best assignment of one task to each robot. One of cbba, greedy,
  # optimal.
  #tasks_method: cbba
  # How a path of tasks is scored: `time_discounted`, `path_length`, or your own
  # `package.module:function`.
  #tasks_scoring: time_discounted
  # For `time_discounted`: the fraction of a task's worth that remains after one second. Between
  # 1e-06 and 1.
  #tasks_discount: 0.999
  # For `path_length`: the cost per metre, subtracted from the worth of a path. Between 0 and
  # 1000000000.
  #tasks_cost_per_m: 0.01
  # How many tasks a robot plans ahead. Between 1 and 64.
  #tasks_bundle_max: 5
  # A robot on its way to a load hands the transport back if a robot that has become free would
  # deliver it this much sooner. 0: never. Between 0 and 86400 s.
  #tasks_handover_gain: 15.0
  # After "park all", a robot may take this long to finish a pickup or a drop-off that it has begun.
  # An interrupted pickup needs a person. Between 0 and 3600 s.
  #tasks_park_grace: 30.0
  # How long a robot keeps its tasks without a committed renewal of its duty. Between 0.1 and 3600
  # s.
  #tasks_duty: 5.0
  # Time between two renewals of a robot's duty in the log. Between 0.02 and 1800 s.
  #tasks_renew_period: 1.0
  # Time that a robot needs to stop after a stop request. Between 0.001 and 1800 s.
  #tasks_stop_time: 1.0
  # How long a robot waits on shutdown for its worker to stop and hand back its tasks. After that,
  # the tasks reopen only when its duty expires. Between 0 and 60 s.
  #tasks_leave_time: 3.0
  # Time without a message on `worker` after which a robot goes off duty. Between 0.1 and 3600 s.
  #tasks_silence: 5.0
  # Maximum clock drift between two robots. If the real drift is larger, two robots may hold the
  # same task. Between 0 and 49 %.
  #tasks_drift_percent: 5
  # How long a robot must be the apparent winner before it claims a task. Raise it in swarms with
  # many hops, where bids arrive late. Between 0 and 3600 s.
  #tasks_settle: 0.3
  # Interval at which a robot recomputes its bids from its current position. 0: only for new tasks.
  # Between 0 and 86400 s.
  #tasks_rebid_period: 40.0
  # Interval at which robots compare their known bids, to recover lost messages. Between 0.02 and
  # 3600 s.
  #tasks_compare_period: 1.0
  # Maximum random delay before a robot relays a peer's bid. A longer delay causes fewer duplicates.
  # 0: no delay. Between 0 and 60 s.
  #tasks_relay_window: 0.04
  # Number of overheard relays of a bid after which a robot does not relay it. 0: it always relays.
  # Between 0 and 1000.
  #tasks_relay_heard: 3
  # Time for a multi-robot task to find its team, after which it is ignored for the same time. 0: no
  # limit. Between 0 and 86400 s.
  #tasks_patience: 60.0
  # Among tasks of one priority, those that have waited for more periods of this length go first. 0:
  # only worth and distance count, so a far task waits as long as nearer ones arrive. Between 0 and
  # 86400 s.
  #tasks_aging: 0.0
  # Track the objects that `detections_3d` reports, and publish the tracks on `tracks`.
  #tracks: false
  # Track objects as with `tracks`, share the tracks with the other robots, and publish the shared
  # object map on `objects`. All robots need the same `map`, or `map_from_objects`.
  #objects: false
  # For robots with odometry but no localization: estimate the frame `map` from objects that several
  # robots see, and publish `map` -> `odom` alongside the odometry. Implies `objects`.
  #map_from_objects: false
  # Subject that decides the label of each object, as `<subject>/object_17`. Its labels are those of
  # the detectors. Empty: `objects` reports the most likely label.
  #objects_subject: ""
  # Fixed frame of the tracks. Empty: `map`, or `odom` while there is no map.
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
  # Standard deviation of detected positions whose covariance is 0, as a fraction of the distance.
  # Between 0.001 and 1.
  #tracks_place_deviation: 0.05
  # Calibration topics of the cameras that feed a detector. A track ends if its object should be in
  # view and is no longer detected. Empty: tracks of stationary objects never end.
  #tracks_camera_info: []
  # Up to this distance, an object in view of a camera is expected to be detected. Between 0.1 and
  # 1000 m.
  #tracks_range: 5.0
  # Probability that an object in view is detected. Between 0.01 and 0.999.
  #tracks_detected: 0.9
  # A track is published only if its detections recur with at least this probability, which filters
  # out isolated false detections. The probability that its object exists can be lower. Between 0
  # and 0.999.
  #tracks_existence_min: 0.8
  # TCP port of `/metrics`, `/healthz` and `/livez`. 0: no endpoint. It replaces the port that
  # `metrics.first_port` gives this robot. Between 0 and 65535.
  #metrics_port: 0
  # IP address on which the endpoint listens. It replaces `metrics.address`.
  #metrics_address: "127.0.0.1"
  # Highest rate at which this robot fetches a pushed file. A higher one delays decisions. Between
  # 1000 and 1000000000 bytes/s.
  #push_bytes_per_second: 200000
  # A run that keeps its schedule from two occurrences, and lasts this long, is a finding. Between 1
  # and 31622400 s.
  #schedules_stuck_after: 1200.0
  # Send idle robots to look at uncertain objects from new angles. Needs `site` and `objects`. See
  # search.md.
  #second_look: false
  # An object is uncertain while the probability of its label is below this. Between 0.5 and 0.98.
  #second_look_confidence: 0.9
  # Looks at one object after which the swarm asks a person. Between 1 and 12.
  #second_look_views: 5
  # Most second looks of the whole swarm in any hour. Between 1 and 3600.
  #second_look_budget: 120
  # Time after which the swarm asks a person, even if no robot was free to look. Between 10 and
  # 86400 s.
  #second_look_timeout: 900.0
  # Image or CompressedImage topic of a camera in `tracks_camera_info`, for the images that the
  # person gets. swarm.yaml sets it to that of the first detector with `places`.
  #second_look_camera: ""
  # LaserScan topic that shows the obstacles which hide floor from the camera. Empty: only walls,
  # known objects and robots count.
  #search_scan: scan
  # Further topics that stations may subscribe to, each as name and type, such as
  # `scan:sensor_msgs/msg/LaserScan`. Images need the right `look`, others `read_topics`.
  #station_topics: []
  # Let `swarm tune` change `agreed` subjects even if that level tolerates lying robots. The log
  # does not, so a liar could then change their policies too.
  #tune_despite_liars: false

# One inference_node for each entry. For each:
inference:
#- name: inference_node
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # Task of the model. `classification`: it gives evidence on `subject`. `detection`: it finds
  # objects in images, and publishes them on `detections`. `regression`: it measures the `numbers`
  # of `subject`. In swarm.yaml, a subject with `detect` implies `detection`. One of classification,
  # detection, regression.
  #task: classification
  # The subject on which the model gives evidence. In swarm.yaml, a detector without one answers
  # each subject with `detect` that no other entry of the robot names.
  #subject: ""
  # With `detect`: a box with this score is a sure sighting. One with half of it is doubtful, and
  # below a third of it the image is a miss. Between 0.01 and 1. Can be changed while the node runs.
  #sighting_score: 0.5
  # With `detect`: how long the detector must miss an object before it is `absent`. Between 0.1 and
  # 3600 s. Can be changed while the node runs.
  #absent_after: 1.3
  # Standard deviation of a regression's error: one for all numbers, or one for each. Between 1e-09
  # and 1000000000000.
  #deviation: []
  # `setting`: a regression needs `deviation`. The others say in which form the model itself gives
  # the uncertainty of each number; logarithms are natural. One of setting, deviations, variances,
  # log_deviations, log_variances.
  #deviation_from: setting
  # Name of the output with these uncertainties. Empty: they follow the values in `output`.
  #deviation_output: ""
  # `frame_id`: the subject is `<subject>/<frame_id>`, for trackers that name each object in the
  # `frame_id` of its image. `fixed`: it is always `subject`. One of fixed, frame_id.
  #subject_from: fixed
  # With `subject_from: frame_id`: how many objects may wait for the model at once, and have their
  # beliefs smoothed. Between 1 and 10000.
  #subjects_max: 32
  # Message type of the sensor: sensor_msgs Image, CompressedImage or LaserScan, or std_msgs
  # Float32MultiArray. One of image, compressed_image, laser_scan, tensor.
  #input: image
  # Topic of the sensor, relative to the namespace. Empty: `image`, `image/compressed`, `scan` or
  # `tensor`, depending on `input`.
  #topic: ""
  # Run the model on this much time of `fields`; its input gives the number of samples. The `topic`
  # may then have any type. In swarm.yaml it implies `input: tensor`. 0: on each message. Between 0
  # and 3600 s.
  #window: 0.0
  # With `window`: the numbers of each sample, such as `linear_acceleration.z`, in the order of the
  # model.
  #fields: []
  # DDS reliability of the sensor subscription. `auto`: reliable if all publishers are, which large
  # images need, otherwise best effort. One of auto, best_effort, reliable.
  #reliability: auto
  # Path of the ONNX model. Required.
  #model: ""
  # Hash that the model must have, in hex, as `swarm check` prints it. For a single file, this is
  # its SHA-256. Empty: any.
  #model_hash: ""
  # Name of the model in `swarm models`. Empty: the name of its file, without the suffix.
  #model_name: ""
  # Name under which the robots share the parameters of this model and decide on them. Empty: the
  # model is never updated.
  #exchange: ""
  # Path of a .npz file with `inputs` and `labels` that were not used in training. New parameters
  # are tested on it before they are used. Empty: they only have to run.
  #held_out: ""
  # Maximum loss of accuracy on the held-out batch that is accepted from new parameters. Between 0
  # and 1.
  #trial_margin: 0.02
  # Time after which the trial of a pushed file counts as hung. An engine is built before. Between 1
  # and 86400 s.
  #trial_timeout: 120.0
  # Time after which the building of a TensorRT engine counts as hung. Between 1 and 86400 s.
  #engine_timeout: 3600.0
  # Names of the model's outputs, in order. In swarm.yaml the default is the subject's labels. A
  # detector, or a classifier with `select`, may provide its own.
  #labels: []
  # Path of a label file, such as labels.txt or data.yaml, instead of `labels`.
  #labels_file: ""
  # Include the labels in each belief, and not only their hash. Can be changed while the node runs.
  #send_labels: true
  # Name of the output with one number for each label. Empty if the model has only one output, and
  # for most detectors.
  #output: ""
  # Layout of the outputs of a detector, as docs/detectors.md lists them. `auto`: recognised from
  # the model. One of auto, yolov5, yolov6, yolov7, yolov8, yolox, end_to_end, rtdetr, detr, ssd.
  #detector: auto
  # Function that turns a detector's logits into scores. `auto`: from the model; one that does not
  # show it is refused. One of auto, sigmoid, softmax.
  #activation: auto
  # A detector publishes only these labels. Empty: all except the background.
  #classes: []
  # A detector reports only detections with a higher score. Between 0 and 1. Can be changed while
  # the node runs.
  #score_min: 0.25
  # If two boxes with the same label overlap by more than this (intersection over union), a detector
  # reports only the one with the higher score. Between 0 and 1. Can be changed while the node runs.
  #overlap_max: 0.45
  # Maximum number of detections published per image; the highest scores are kept. Between 1 and
  # 10000. Can be changed while the node runs.
  #detections_max: 100
  # Meaning of a classifier's outputs. `scores`: an independent number between 0 and 1 for each
  # label, as from a Sigmoid. A single output is about the second of two labels. `auto`: from the
  # model's graph and a trial run; a model that does not show it is refused. One of auto, logits,
  # probabilities, log_probabilities, scores.
  #output_kind: auto
  # Divisor of a classifier's logits. Set it above 1 if the model is overconfident. Between 0.01 and
  # 100. Can be changed while the node runs.
  #temperature: 1.0
  # Frequency of each label in training; a classifier's output is divided by it. Empty: uniform. At
  # least 0.
  #prior: []
  # Lower bound for the log-likelihood of a label, so that no robot can rule one out completely.
  # Between -1000 and -0.1 nats. Can be changed while the node runs.
  #log_likelihood_min: -30.0
  # Order of the axes in the input of the model. `flat`: one pixel after another. One of nchw, nhwc,
  # flat.
  #layout: nchw
  # Order of the colour channels of the model's input. `auto`: `rgb`, or the convention of a
  # detector's family. One of auto, rgb, bgr, gray.
  #color: auto
  # Width of the model's input image. 0: from the model. Required with `layout: flat`. Between 0 and
  # 16384 pixels.
  #input_width: 0
  # Height of the model's input image. 0: from the model. Required with `layout: flat`. Between 0
  # and 16384 pixels.
  #input_height: 0
  # Length of the model's input scan or tensor. 0: from the model. Between 0 and 100000000 numbers.
  #input_length: 0
  # How an image or scan is scaled to the model's size. `bilinear` is OpenCV's filter; those with
  # antialiasing are Pillow's, for images only. `auto`: from the model's metadata, otherwise
  # `bilinear`. One of auto, nearest, bilinear, bilinear_antialias, bicubic_antialias.
  #resize: auto
  # If the image and the model differ in aspect ratio: `stretch` the image, `crop` it to its largest
  # centred part, or pad it with gray, centred (`letterbox`) or in the upper left corner
  # (`letterbox_corner`). `auto`: from the model's metadata, otherwise `stretch` or the convention
  # of a detector's family. One of auto, stretch, crop, letterbox, letterbox_corner.
  #fit: auto
  # Clockwise rotation that makes the image upright for the model, in degrees. `auto`: from the
  # static transform of the image's frame, otherwise 0. Boxes and `crop` refer to the original. One
  # of auto, 0, 90, 180, 270.
  #rotate: auto
  # Region of the image to use, as fractions: left, top, right, bottom. Empty: the whole image.
  # Between 0 and 1.
  #crop: []
  # Fraction of each side that a classifier keeps, around the centre, after `crop` and `fit`; timm
  # calls it `crop_pct`. 0: from the model's metadata, otherwise 1. Between 0 and 1.
  #crop_fraction: 0.0
  # The pixels on which the model was trained. `imagenet`: its mean and std, and for a classifier
  # its centre crop; `unit`: 0 to 1; `symmetric`: -1 to 1; `raw`: 0 to 255. `scale`, `mean` and
  # `std` replace these numbers. `auto`: from the model; one that does not show it is refused. One
  # of auto, imagenet, unit, symmetric, raw.
  #normalisation: auto
  # Factor for each value, before `mean` and `std`. 0: 1/255 for 8-bit and 1/65535 for 16-bit
  # pixels, otherwise 1. Between -1000000000 and 1000000000.
  #scale: 0.0
  # Subtracted after scaling: one number for all channels, or one for each. Empty: 0, or from the
  # model's metadata if `scale` and `std` are not set either.
  #mean: []
  # Divisor after `mean`: one number for all channels, or one for each. Empty: 1, or from the
  # model's metadata if `scale` and `mean` are not set either. At least 1e-09.
  #std: []
  # Stretch the values of a 16-bit or float gray image, such as a thermal one, to the range of an
  # 8-bit image, before `scale`, `mean` and `std`.
  #stretch_range: false
  # With `stretch_range`: the two values that become black and white. Empty: the darkest and the
  # brightest of each image, without outliers.
  #stretch_limits: []
  # Replaces non-finite pixels of a float image, before scaling. Between -1000000000 and 1000000000.
  #nan_value: 0.0
  # Replaces invalid ranges: NaN, or outside `range_min` and `range_max` of the message. Infinity
  # always becomes `range_max`. One of range_max, range_min, zero.
  #scan_nan: range_max
  # Longer ranges are clipped to this. 0: to `range_max` of the message. Between 0 and 100000 m.
  #scan_range_max: 0.0
  # Larger images are refused, compressed ones before they are decoded. Between 1 and 268435456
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
  # Test runs at start, so that the first frame is not slow. There are at least 2. Between 1 and 100
  # runs.
  #warm_up_runs: 3
  # Maximum inference rate. If frames arrive faster, the newest is used. 0: no limit. Between 0 and
  # 10000 Hz. Can be changed while the node runs.
  #rate_max: 30.0
  # Inference rate while the image does not change. In swarm.yaml, the default is higher for a
  # subject whose evidence lasts less than 3 s. Between 0.01 and 10000 Hz. Can be changed while the
  # node runs.
  #rate_min: 2.0
  # Part of the computer's CPU time that the models of a robot may use together. 1: no limit.
  # Between 0.01 and 1. Can be changed while the node runs.
  #cpu_share: 0.2
  # For images that are dark, covered, saturated, garbled or frozen. `drop`: there is a finding, and
  # they give no beliefs or detections. `report`: they give them, but search no floor and give no
  # belief `absent` on a subject with `detect`. `ignore`: no check, also of a shared topic, as for a
  # feed of one still image. One of report, drop, ignore.
  #blind_camera: drop
  # Keep small copies of the images that change a belief in the robot's memory, so that the
  # dashboard and `swarm decide --why` can show them.
  #thumbnails: true
  # Time without a frame, or spent on one frame, after which diagnostics warn. 0: never. Between 0
  # and 86400 s. Can be changed while the node runs.
  #input_timeout: 5.0
  # How detected objects are located for `detections_3d`. `depth`: by a depth image; `scan`: by a
  # laser scan; `cloud`: by a point cloud; `ground`: the objects stand on the ground; `size`: their
  # heights are known. One of none, depth, scan, cloud, ground, size.
  #places: none
  # Topic of the depth image (raw or `compressedDepth`), scan or point cloud. Empty:
  # `depth/image_raw` next to the image topic, `scan` or `points`.
  #places_topic: ""
  # Calibration topic of the camera. Empty: `camera_info` next to the image topic.
  #places_camera_info: ""
  # Frame of the robot with z up. Empty: `base_footprint`, or else `base_link`.
  #places_frame: ""
  # Height of the ground in that frame; negative if the frame is above the floor. Between -100 and
  # 100 m.
  #places_ground: 0.0
  # Heights of the objects, for `places: size` and for zones: `<label>=<m>`, as in `person=1.7`.
  #places_heights: []
  # Labels of round objects, which touch the ground below their centre, for `places: ground`.
  #places_round: []
  # Standard deviation of the depth at 1 m. It grows with the square of the distance. Between 0 and
  # 1 m.
  #places_depth_deviation: 0.0025
  # Standard deviation of the camera's viewing direction. Between 0 and 0.5 rad.
  #places_camera_deviation: 0.01
  # How long detections wait for the depth image, scan, cloud or transform that belongs to their
  # image. Between 0 and 10 s.
  #places_wait: 0.5

# Topics of your own detectors that answer subjects with `detect`: one detections_node each. For
# each:
detections:
#- name: detections_node
  # Topic with a vision_msgs/Detection2DArray for each image, relative to the namespace. Required.
  #topic: ""
  # The detector's labels, from class 0 on. Empty: `detect` is compared with each `class_id`.
  #labels: []
  # Maximum rate of beliefs; only the newest message is used. 0: no limit. Between 0 and 10000 Hz.
  #rate_max: 30.0
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # The subject on which the model gives evidence. In swarm.yaml, a detector without one answers
  # each subject with `detect` that no other entry of the robot names.
  #subject: ""
  # With `detect`: a box with this score is a sure sighting. One with half of it is doubtful, and
  # below a third of it the image is a miss. Between 0.01 and 1. Can be changed while the node runs.
  #sighting_score: 0.5
  # With `detect`: how long the detector must miss an object before it is `absent`. Between 0.1 and
  # 3600 s. Can be changed while the node runs.
  #absent_after: 1.3
  # DDS reliability of the sensor subscription. `auto`: reliable if all publishers are, which large
  # images need, otherwise best effort. One of auto, best_effort, reliable.
  #reliability: auto

# Language models that judge a subject: one agent_node for each entry. For each:
judges:
#- name: agent_node
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # The subject on which the model gives evidence. Required.
  #subject: ""
  # The question for the model, such as `Is the door open?`. It chooses one of the labels. Required.
  #question: ""
  # URL of an OpenAI-compatible API, such as `http://127.0.0.1:8080/v1`. Required.
  #endpoint: ""
  # Name of the model at the endpoint. Empty: the endpoint serves only one.
  #model: ""
  # Environment variable with the API key. Empty: see `key_file`.
  #key_variable: ""
  # File that contains only the API key. Empty: no key file.
  #key_file: ""
  # Additional fields of each request, as a JSON object. `null` removes a field.
  #request: ""
  # Timeout of one request to the model. Between 0.1 and 3600 s.
  #timeout: 30.0
  # Time between two judgements. Between 0.1 and 86400 s. Can be changed while the node runs.
  #period: 10.0
  # Number of requests per judgement, each with the labels in a different order. Between 1 and 100.
  #asks: 4
  # YAML file with labelled examples that calibrate the model at start. Empty: its answers get
  # little weight.
  #examples: ""
  # Search text for the memories that the model gets; needs `consensus.memory`. Empty: no memories.
  #recall: ""
  # Kinds of memories that the model gets. `decision` feeds its own answers back to it.
  #recall_kinds: [note, object]
  # Maximum number of memories that the model gets. Between 1 and 100.
  #recall_count: 5
  # Maximum age of the memories that the model gets. 0: no limit. Between 0 and 1000000000 s.
  #recall_age_max: 0.0
  # Message type of the images for the model: sensor_msgs Image, CompressedImage or none. One of
  # none, image, compressed_image.
  #input: none
  # Topic of the images, relative to the namespace. Empty: `image` or `image/compressed`.
  #topic: ""
  # DDS reliability of the image subscription, as for inference_node. One of auto, best_effort,
  # reliable.
  #reliability: auto
  # Longest side of an image; larger images are scaled down before they are sent. Between 16 and
  # 8192 pixels.
  #picture_side_max: 1024

# Topics that give the numbers or the label of a subject: one measurement_node for each entry. For
# each:
measurements:
#- name: measurement_node
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # The subject on which the topic gives evidence. Required.
  #subject: ""
  # Topic of the sensor, relative to the namespace. Its type is that of its publisher. Required.
  #topic: ""
  # The field of each number, such as `pose.pose.position.x` or `data[0]`. A quaternion gives an
  # angle. For labels, the bool or string. Empty: those of a standard type, or `data`.
  #fields: []
  # Required for labels: the share of the messages that have the right one. Between 0 and 1.
  #accuracy: 0.0
  # Standard deviation of the sensor's error: one for all numbers, or one for each; in metres for
  # `latitude` and `longitude`. A larger one in a standard message takes precedence. With
  # `deviation_fields` or `variance_fields`, it applies where they are 0. Between 1e-09 and
  # 1000000000000.
  #deviation: []
  # The fields with the standard deviations: one for all numbers, or one for each.
  #deviation_fields: []
  # Instead of `deviation_fields`: those with the variances, such as `pose.covariance[0]`.
  #variance_fields: []
  # Maximum rate of measurements; only the newest message is used. 0: no limit. Between 0 and 1000
  # Hz.
  #rate_max: 10.0
  # DDS reliability of the subscription, as for inference_node. One of auto, best_effort, reliable.
  #reliability: auto

# The floor plan, the size of the robots, and named locations.
site:
  # Nav2 map file (YAML) with the floor plan. Empty: the swarm has no site.
  #map: ""
  # Nav2 keepout mask (YAML) with the floor that robots must not enter.
  #keepout: ""
  # Nav2 route graph (GeoJSON). Empty: the graph is computed from the map.
  #graph: ""
  # Whether the grey of unexplored cells (205) is floor if the map's thresholds make it free.
  #grey_is_floor: false
  # Radius of a circle that contains a robot. A robot's own `site` may override it. Between 0.01 and
  # 10 m.
  #robot_radius: 0.25
  # Outline of a robot as Nav2 writes it, `[[x, y], ...]` in metres; it replaces `robot_radius`. A
  # robot's own `site` may override it.
  #footprint: ""
  # The robots with a size of their own, each as `<robot> <radius or footprint>`. It is derived from
  # the `site` of each entry of `robots`; write it yourself only for guests.
  #sizes: []
  # Gap between robots on neighbouring waypoints, for errors of tracking and localization. Each
  # robot has half of it, and more while its localization is uncertain. Between 0 and 10 m.
  #margin: 0.5
  # With right of way: a robot whose covariance allows it holds floor for this smaller margin, but
  # at least 0.2 m. 0: never less than `margin`. Between 0 and 10 m.
  #margin_min: 0.0
  # With right of way: how far a robot's controller leaves its path. Between 0 and 5 m.
  #tracking_error: 0.1
  # With right of way: a robot whose position has a larger standard deviation is lost, and stands.
  # Between 0.01 and 4 m.
  #uncertainty_max: 1.5
  # Named poses. In swarm.yaml, a mapping of names to `[x, y]`, `[x, y, yaw]` or `{at: [x, y],
  # heading: 90 deg, charger: true}`; `parking: true` makes one a parking spot. As a node parameter,
  # each is `<name> <x> <y> [heading <rad>] [charger] [parking]`.
  #locations: []
  # Rectangles in which no robot parks. In swarm.yaml, a mapping of names to two opposite corners as
  # `[x, y, x, y]`. As a node parameter, each is `<name> <x> <y> <x> <y>`.
  #no_parking: []
  # Whether the robots agree on their routes in the log. See routes.md.
  #right_of_way: false
  # How far a robot drives from a charger's location along its heading to dock; negative for
  # backwards. With right of way, the robot holds that floor. See charging.md. Between -1.2 and 1.2
  # m.
  #dock_distance: 0.0

# The program that executes each robot's tasks; parameters of nav_worker.
worker:
  # The program that executes tasks. `nav2`: `nav_worker`, which drives the robot with Nav2. `none`:
  # your own program. `worker: nav2` is short for `worker: {type: nav2}`. One of none, nav2.
  #type: none
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # Frame of the task positions.
  #map_frame: map
  # Frame of the robot. Empty: `base_footprint` or `base_link`, with the prefix `<robot>/` if that
  # frame exists.
  #base_frame: ""
  # The robot takes no tasks while its last transform is older than this. Between 0.1 and 3600 s.
  #localization_timeout: 2.0
  # The robot does not drive while a sensor that Nav2 reads is silent for longer than this. Between
  # 1.5 and 3600 s.
  #sensor_timeout: 2.0
  # Topics of Nav2 that have no data on purpose, or nodes, such as `local_costmap`, whose inputs are
  # not checked.
  #unchecked_inputs: []
  # Average speed of the robot, for its bids. Between 0.001 and 1000 m/s.
  #speed: 0.5
  # Work that the robot does per second, for its bids. Between 1e-06 and 1000000000.
  #rate: 1.0
  # Maximum load of the robot. Between 0 and 1000000000 kg.
  #payload: 0.0
  # Capabilities of the robot, in addition to those in `works`.
  #capabilities: []
  # The call to make at a task's position, for each capability:
  # `<capability>=action:<name>:<package>/action/<Type> {<field>: <value>}`, or likewise `service:`
  # and `topic:`.
  #works: []
  # Timeout of an action or service in `works`. Between 0.1 and 86400 s.
  #work_timeout: 600.0
  # How close the robot must come to a task's position. Between 0.01 and 100 m.
  #place_tolerance: 1.0
  # The robot gives up a task if it has not moved, and Nav2 has started no recovery, for this long.
  # Between 1 and 3600 s.
  #stuck_timeout: 30.0
  # How long the robot takes no tasks after a failed one. It doubles with each further failure, up
  # to 60 s. Between 0 and 60 s.
  #failure_pause: 5.0
  # Charge, as a fraction, below which the robot takes no tasks and hands back its tasks. 0: the
  # battery is ignored. Between 0 and 1.
  #battery_reserve: 0.2
  # Charge, as a fraction, at which the robot takes tasks again. Between 0 and 1.
  #battery_charged: 0.5
  # Charge, as a fraction, at which the robot leaves its charger; at least `battery_charged` is
  # used. Between 0.1 and 1.
  #battery_full: 0.95
  # Charge, as a fraction, below which a robot queues for a charger although it has work. Raise it
  # if the chargers limit the fleet. At least the midpoint of `battery_reserve` and
  # `battery_charged` is used. Between 0 and 1.
  #battery_early: 0.0
  # Unit of `percentage` in `battery_state`: `fraction` (0 to 1), `percent` (0 to 100), or `auto`,
  # which infers it from the readings. One of auto, fraction, percent.
  #battery_unit: auto
  # Range on a full battery. The robot bids only for tasks in range. 0: unknown. Between 0 and
  # 1000000000 m.
  #battery_range: 0.0
  # Time on a charger from empty to full. The level is estimated with it while the battery reads too
  # high, unless `battery_state` has a current and a capacity. Between 1 and 10000000 s.
  #battery_charge_time: 7200.0
  # How long a level that comes from the voltage needs to recover after a drive. Between 0 and 3600
  # s.
  #battery_rest_time: 30.0
  # How long a level that read too high on the charger goes on doing so afterwards. Between 0 and
  # 86400 s.
  #battery_surface_time: 120.0
  # An attempt to charge has failed if the battery level does not rise for this long. Between 1 and
  # 86400 s.
  #charge_timeout: 300.0
  # How the robot docks at a charger's location. `none`: it charges there. `nav2`: with Nav2's
  # `dock_robot` and `undock_robot`. `works`: with the entries `dock` and `undock` of `works`. One
  # of none, nav2, works.
  #docking: none
  # Dock plugin for `undock_robot`; a restarted docking server with several plugins needs it.
  #dock_type: ""
  # A charger counts as faulty after this many attempts in a row to dock and get power. Between 1
  # and 100.
  #dock_attempts: 5
  # Timeout of a call that docks or undocks. Nav2's stock server needs up to 235 s for its four
  # tries. Between 1 and 86400 s.
  #dock_timeout: 300.0
  # After docking, a battery that reports its status must report power within this time. Between 1
  # and 3600 s.
  #dock_power_timeout: 20.0
  # How far from a charger's location towards its dock the robot can still turn. Between 0.05 and 10
  # m.
  #dock_turn_distance: 0.25

# The node that drives each robot with Nav2 if `site.right_of_way` is set.
route_driver:
  # False for a robot that drives its routes without Nav2.
  #enabled: true
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # Frame of the task positions.
  #map_frame: map
  # Frame of the robot. Empty: `base_footprint` or `base_link`, with the prefix `<robot>/` if that
  # frame exists.
  #base_frame: ""
  # The robot takes no tasks while its last transform is older than this. Between 0.1 and 3600 s.
  #localization_timeout: 2.0
  # The robot does not drive while a sensor that Nav2 reads is silent for longer than this. Between
  # 1.5 and 3600 s.
  #sensor_timeout: 2.0
  # Topics of Nav2 that have no data on purpose, or nodes, such as `local_costmap`, whose inputs are
  # not checked.
  #unchecked_inputs: []
  # Average speed of the robot, for its bids. Between 0.001 and 1000 m/s.
  #speed: 0.5
  # How long the robot stays after a goal of a script, a mission or RViz before it parks. 0: until
  # its next goal or task, or a call of `park`. Between 0 and 86400 s.
  #stay: 0.0
  # Topic of the laser scan that shows the floor that an obstacle takes.
  #scan_topic: scan
  # Whether the local costmap is cleared when the robot stands and its scan shows no obstacle. Set
  # it to false if the costmap must remember obstacles that no sensor sees from close by.
  #clear_costmap: true
  # Plugin of `controller_server` that follows the path. Empty: the only one.
  #controller_id: ""
  # Its goal checker. Empty: the only one.
  #goal_checker_id: ""
  # Its progress checker. Empty: the only one.
  #progress_checker_id: ""

# The gate that holds each robot while a stop is active.
velocity_gate:
  # Run `velocity_gate` between the controller and the base. It is true by default for a robot with
  # `worker: nav2`, right of way, or an activity that drives with Nav2, and for all robots if a rule
  # has a `speed`.
  #enabled: false
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # Message type of the velocities sent to the base. `auto`: the type that the base subscribes to.
  # The input type always follows its publishers. One of auto, twist, twist_stamped.
  #message: auto
  # A robot stops if its `consensus_node` is silent, or has no contact with a majority, for this
  # long. 0: it may keep moving alone. Between 0 and 60 s.
  #silence: 1.0
  # Speed below which a robot is at rest, by both the twist and the pose of its odometry. Between 0
  # and 1 m/s.
  #linear_at_rest: 0.01
  # Turn rate below which a robot is at rest. Between 0 and 1 rad/s.
  #angular_at_rest: 0.02
  # With right of way or rules: the deceleration that the base achieves at least, also when loaded.
  # Between 0.05 and 20 m/s^2.
  #deceleration: 1.0
  # With right of way or rules: the delay of the localization, plus that of the base, plus 0.05 s.
  # Between 0.05 and 2 s.
  #latency: 0.2
  # With rules: the frame of the zones. In swarm.yaml, the default is that of the `worker`.
  #map_frame: map
  # With rules: the frame of the robot. Empty: that of the `worker`, or else `base_footprint` or
  # `base_link`, with the prefix `<robot>/` if that frame exists.
  #base_frame: ""

# The simulated world, in MuJoCo (`swarm sim FILE --ros`) and in Gazebo (`--gazebo`).
simulation:
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # Seed for the positions of objects and robots, and for the error of the localization. Between 0
  # and 2147483647.
  #seed: 1
  # Number of objects in the world. With a site the default is 0; without, at least 1. Between 0 and
  # 12.
  #objects: 8
  # Without a site: how many of the objects are partly hidden by a short wall. Between 0 and 12.
  #hidden: 0
  # Start poses: x and y in m and yaw in rad for each robot, from the lower left corner of an area
  # of 10 m x 8 m. Empty: random, within radio range of each other. With a site: in the frame of its
  # map, and by default on parking spots. Between -10000000 and 10000000.
  #starts: []
  # Target speed of the simulation relative to real time. 0: as fast as possible. Between 0 and 100.
  # Can be changed while the node runs.
  #real_time_factor: 1.0
  # Rate of `/clock` in simulated time, rounded to steps of 5 ms. Between 1 and 200 Hz.
  #clock_rate: 100.0
  # Rate of odometry in simulated time. 0: disabled. Between 0 and 100 Hz.
  #odom_rate: 20.0
  # Scan rate of each lidar in simulated time. 0: disabled. Between 0 and 100 Hz.
  #scan_rate: 10.0
  # Frame rate of each camera with a subscriber, in simulated time. 0: disabled, so no renderer is
  # needed. Between 0 and 100 Hz.
  #camera_rate: 10.0
  # Frame of the world on `/tf`, e.g. `map`, in which the robots are localized. Empty: none, so that
  # you can run your own localization.
  #map_frame: ""
  # Velocity topic of the robots, `cmd_vel_in` or `cmd_vel`, with which `sim_node` offers
  # `navigate_to_pose` and `follow_path` instead of Nav2. Empty: disabled. `worker: nav2` sets it.
  #navigator: ""
  # The controller with which the model of Nav2 serves `follow_path`, and in the fast world also
  # `navigate_to_pose`. One of pure_pursuit, mppi.
  #controller: pure_pursuit
  # Source of the robots' poses. `amcl`: a model of AMCL, with its covariance and its error.
  # `simple`: exact poses, but in the fast world `localization_error` without a covariance.
  # `gaussian`: the same with its covariance. `exact`: exact poses in all simulations. One of
  # simple, exact, amcl, gaussian.
  #localization: simple
  # In the fast world: the standard deviation on each axis of `simple` and `gaussian` poses. Between
  # 0 and 10 m.
  #localization_error: 0.05
  # The median standard deviation that the model of AMCL reports. With stock parameters, 0.4 in a
  # warehouse and 0.25 in small rooms; 0.05 with `config/nav2/fleet.yaml`. Between 0.01 and 10 m.
  #amcl_deviation: 0.4
  # Radio range between robots without obstacles. With a site the default is 1000 m. Between 0 and
  # 1000 m.
  #radio_range: 8.0
  # Distance added to a radio link for each wall in the line of sight. Between 0 and 1000 m.
  #radio_wall: 2.0
  # Width of the camera images. Between 16 and 1280 pixels.
  #image_width: 64
  # Height of the camera images. Between 16 and 960 pixels.
  #image_height: 48
  # With a site: what the batteries report. `counter`: whole per cent. `voltage`: lower under load,
  # higher on a charger. `lead_acid`: the same, but full on a charger. `limited`: whole per cent
  # without a status, and never more than 79 %. One of exact, counter, voltage, lead_acid, limited.
  #battery: exact
  # With a site: the distance that alone empties a full battery. 0: driving costs nothing. Between 0
  # and 10000000 m.
  #battery_range: 5000.0
  # With a site: the time that alone empties a full battery. 0: time costs nothing. Between 0 and
  # 10000000 s.
  #battery_idle_time: 28800.0
  # With a site: the time on a charger from empty to full. 0: chargers do not charge. Between 0 and
  # 10000000 s.
  #battery_charge_time: 1800.0
  # With a site: the charge of each battery at the start, from 0 to 1. Between 0 and 1.
  #battery_start: 1.0
  # In the fast world: the docks, which are `site.dock_distance` from the chargers' locations, and
  # the server that they answer like. `none`: robots charge at the locations. One of none, nav2,
  # create3.
  #dock: none
  # The share of the attempts to dock that miss. Between 0 and 1.
  #dock_misses: 0.0
  # In the fast world: the number of people, who walk between random places and stay at each.
  # Between 0 and 100.
  #people: 0
  # The longest stay of a person; the shortest is a sixth of it. 0: people only walk. Between 0 and
  # 100000 s.
  #people_stay: 60.0
  # In the fast world: the number of carts, which stand at a random place for 2 to 5 minutes.
  # Between 0 and 100.
  #carts: 0

# What robots decide on, and how. The policy of 'sign' also applies to 'sign/object_17'.
subjects:
  sign:
    # The possible answers, in the order of the models' outputs. Empty: the labels stored in the
    # subject's classifiers; without classifiers, only proposals decide the subject.
    labels: [stop, yield, go]
    # Path of a label file, such as labels.txt or data.yaml, instead of `labels`.
    #labels_file: ""
    # Only in swarm.yaml, instead of `labels`: one or more labels of a detector. The answer is
    # `present` if the robots see such an object, and otherwise `absent`. It changes the defaults of
    # other keys, as docs/detectors.md lists.
    #detect: []
    # With `detect`: the robots look at the same place, so `absent` needs evidence from only a
    # majority of those with the detector. False: from all. A sighting always prevents `absent`.
    #same_place: false
    # Only in swarm.yaml, with `detect` and one fixed camera: a polygon in its image, as `[[x, y],
    # ...]` in fractions of the width and height. Only boxes that stand in it count. Between 0 and
    # 1.
    #image_zone: []
    # Only in swarm.yaml, instead of `labels`: some labels of a classifier, or a mapping from each
    # answer to its labels. All remaining labels are the answer `other`.
    #select: []
    # Instead of `labels`: the names of the numbers that the robots measure. The answer has a value
    # and a 95 % interval for each.
    #numbers: []
    # For `numbers`, one for all or one for each: an answer is DECIDED if its interval reaches no
    # further than this from the value, and is revised when the value has moved by this much. For
    # the numbers `latitude` and `longitude` it is in metres. Between 0 and 1000000000000.
    #tolerance: []
    # Those of `numbers` that are angles in radians, and wrap round.
    #angles: []
    # For `numbers`: the frame that all robots share, into which the points and poses of
    # `measurements` are transformed.
    #frame: map
    # With `detect`: a polygon in the frame of the map, as `[[x, y], ...]`. Each robot gives
    # evidence only for the part that it sees. It changes the defaults of other keys, as
    # docs/zones.md lists. As a ROS parameter it is a flat list. In m.
    #zone: []
    # Consistency level: `fused` never waits for a majority, `agreed` needs no leader and tolerates
    # robots that lie, `committed` goes into the replicated log. One of fused, agreed, committed.
    #level: committed
    # Probability that the best label must reach. Not for `numbers`. Between 0 and 1.
    #confidence: 0.9
    # How much the robots share their mistakes: with `fusion: log_linear`, n beliefs count as n / (1
    # + (n - 1) * correlation). The default suits robots with the same model, and `swarm calibrate`
    # measures it. 0: their errors are independent. Between 0 and 1.
    #correlation: 0.9
    # How many robots must have evidence: `majority`, `all` or a number. With `fusion: any`, a sure
    # sighting needs no quorum, and `majority` means `all`.
    #quorum: majority
    # Time to wait, once there is a quorum, for live robots that have no evidence yet. Between 0 and
    # 60 s.
    #settle: 0.05
    # Time from the arrival of the first evidence until `on_deadline` applies. Between 0.01 and 3600
    # s.
    #deadline: 1.0
    # Action at the deadline if there is a quorum: `decide` takes the best label even if it is below
    # `confidence`, `give_up` decides nothing. One of decide, give_up.
    #on_deadline: decide
    # `on_change`: decide again when new evidence favours another label. `never`: a decision is
    # final; this is the default without `labels` or `numbers`, and for the `objects_subject`. One
    # of never, on_change.
    #revise: on_change
    # Maximum age of evidence; older evidence is ignored. In swarm.yaml, a judge's `period` or a
    # model's low `rate_max` lengthens the default. 0: no limit. Between 0 and 86400 s.
    #evidence_age_max: 3.0
    # A decision becomes UNDECIDED when the evidence that last supported it is this old, until
    # evidence supports it again. It also limits `evidence_age_max`. The default is 2 s above that,
    # and 0 if that is 0 or decisions are final. 0: a decision stays in force, as proposed values
    # always do. Between 0 and 86400 s.
    #expires_after: 5.0
    # Time for which an instance, such as `sign/object_17`, is kept after its last decision or
    # evidence. It is then forgotten. 0: no time limit. Between 0 and 31536000 s.
    #keep: 0.0
    # Age at which the weight of evidence is halved. 0: no decay. Not for level `agreed`. Between 0
    # and 86400 s.
    #half_life: 0.0
    # How evidence spreads: `exact` sends each robot's evidence to all (up to a few hundred robots),
    # `averaging` sends sums (swarms of any size), `robust` also tolerates `liars`. The last two are
    # for level `fused`. One of exact, averaging, robust.
    #gossip: exact
    # With `gossip: robust`: how many robots may lie. 0: a quarter of the others. The status is
    # NOT_ROBUST while the network is too sparse to tolerate that many. Between 0 and 127 robots.
    #liars: 0
    # How evidence is combined: `log_linear` (product of likelihoods), `linear` (mean, more
    # cautious), `median`, or `any` (sightings of the second of two labels add up, and nothing
    # outweighs them). For labels, level `agreed` also has `plurality`, `weighted_plurality`,
    # `trimmed_mean` and your own rules as `package.module:function`. For `numbers`, its default is
    # `median`.
    #fusion: log_linear
    # Level `agreed`: how many robots must make the same proposal. 0: one more than the number of
    # tolerated liars. Between 0 and 256 robots.
    #support: 0

# Slow or hold the robots unless a subject has a given answer.
rules:
  #sign:
    # The answer that lifts the rule. Any other answer, and none, puts it in force. Required.
    #unless: ""
    # Speed limit while the rule is in force. 0 holds the robot. A rule needs this or `topic`.
    # Between 0 and 100 m/s.
    #speed: 0.0
    # Speed limit while the subject has no answer. If omitted, it is `speed`. Between 0 and 100 m/s.
    #unanswered: 0.0
    # The limit applies while the robot's centre is this near the subject's `zone`. If omitted, it
    # applies everywhere. Between 0 and 1000 m.
    #within: 0.0
    # Each robot publishes a `std_msgs/Bool` on this topic: true while the rule is in force.
    #topic: ""

# The node that publishes the `topic` of each rule. It runs only if a rule has one.
rule_topics:
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true

# Streams of the event log, which each robot keeps on its disk.
streams:
  #events:
    # ROS topic whose messages are captured into the stream, relative to the robot's namespace.
    # Empty: only programs append records.
    #topic: ""
    # Maximum size of the stream on disk; the oldest records are deleted first. The default is 16
    # MiB for the streams of `event_streams`, and 256 MiB for `work_record`. Between 1000000 and
    # 1000000000000 bytes.
    #bytes_max: 67108864
    # Age after which a record is deleted. 0: no limit. Between 0 and 3153600000 s.
    #age_max: 0.0
    # Maximum size of a record. Larger records are refused. Between 1 and 16777216 bytes.
    #record_bytes_max: 1048576
    # Keep only the newest record of each key.
    #compacted: false
    # How many robots store the stream: its writer, and replicas in case the writer is lost. Between
    # 1 and 9.
    #copies: 1
    # How many robots must have the records on disk before an append is acknowledged, up to
    # `copies`. 0: acknowledge immediately. Between 0 and 9.
    #acks: 1
    # ROS topic on which the stream's messages are published, oldest first, while it has a
    # subscriber. Empty: none.
    #play: ""
    # Speed of `play`, relative to the original. Between 0.01 and 1000000.
    #play_speed: 1.0

# Missions and tasks that begin at regular times.
schedules:
  #round:
    # Interval in whole seconds, counted from 1970 in UTC. 0: `cron` gives the times. Between 0 and
    # 31622400 s.
    #every: 0.0
    # Minute, hour, day of the month, month and day of the week, such as `0 6 * * 1-5`; or
    # `@hourly`, `@daily`, `@weekly`, `@monthly` or `@yearly`.
    #cron: ""
    # Time zone of `cron`, such as `Europe/Berlin`.
    #time_zone: UTC
    # What an occurrence does while the mission or task before it has not ended. One of skip,
    # buffer_one, cancel_other, allow_all.
    #overlap: skip
    # How late an occurrence may still begin, as after downtime. Between 10 and 604800 s.
    #catch_up: 600.0
    # Name of the mission's code. Empty: the schedule adds a task.
    #mission: ""
    # Input of the mission as JSON text, or the data of the task.
    #input: ""
    # Place of the task: a location, or `x, y` in metres.
    #at: ""
    # Destination, like `at`; it makes the task a transport.
    #to: ""
    # Amount of work of the task. Between 0 and 1000000000.
    #work: 0.0
    # Capabilities that the task needs.
    #capabilities: []
    # Priority of the task. Between 0 and 9.
    #priority: 0

# Sharing and retention rules for each kind of memory.
memories:
  #note:
    # Share memories of this kind with other robots.
    #shared: true
    # Share them only with these robots. Empty: all.
    #shared_with: []
    # Minimum age before a memory is shared. Between 0 and 3153600000 s.
    #shared_after: 0.0
    # Memories from this rectangle, or without a position, are not shared: x and y of two opposite
    # corners in the map frame. In m.
    #private_area: []
    # Age after which a memory is deleted. 0: no limit. Between 0 and 3153600000 s.
    #keep: 0.0

# What language models may change through `swarm mcp`.
agents:
  # Changes that an assistant may make through `swarm mcp`: tool names, such as `stop_robots`,
  # optionally restricted to a target, such as `propose:mode`. Empty: none.
  #grants: []
  # Changes that a person must approve each time (`swarm approve`), written like `grants`. A change
  # in both lists needs approval.
  #confirm: []
  # How long a change waits for approval. Many assistants abort a tool call after 60 s. Between 1
  # and 86400 s.
  #confirm_timeout: 50.0

# The Prometheus endpoint of each robot.
metrics:
  # TCP port of the first robot; each further robot takes the next one. 0: no endpoints. Between 0
  # and 65535.
  #first_port: 0
  # IP address on which the endpoints listen. `0.0.0.0` or `::` opens them to the network, without
  # authentication.
  #address: "127.0.0.1"

# The HTTP API for other systems; parameters of http_node.
http:
  # Configure and activate at start, without a lifecycle manager.
  #autostart: true
  # TCP port of the API. 0: this robot does not serve it. Between 0 and 65535.
  #port: 0
  # IP address on which it listens. `0.0.0.0` opens it to the network.
  #address: "127.0.0.1"
  # The tokens, each as `ROLE:FILE`. A missing file is created with a new token.
  #tokens: []
  # PEM file with the certificate for TLS. Empty: plain HTTP.
  #certificate: ""
  # PEM file with the private key of the certificate.
  #key: ""
  # The URL at which a proxy offers the server, such as `https://example.org/fleet`.
  #public_url: ""
  # Requests of one token; also the largest burst. Between 1 and 100000 1/s.
  #rate_max: 500
  # Open event streams and requests with `wait` of one token. Between 1 and 400.
  #streams_max: 50
