file:
  text: |
    swarm: ward
    robots: 2
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
    consensus: {tasks_discount: 0.2}
  domain_id: 55
  link_domain_id: 55
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '55'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '55', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_1
    term: 1
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.2343, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 48, applied_index: 48, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728086325}
    - {robot: robot_2, heard: true, age_s: 0.2, state: alive, role: follower, part: voter, leader: robot_1,
      term: 1, commit_index: 48, applied_index: 48, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728085050}
    links:
    - {first: robot_1, second: robot_2, hearing: both}
    parts: [[robot_1, robot_2]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    places: {robot_1: [0.0, 0.0, 0.0], robot_2: [0.0, 0.0, 0.0]}
    link_rows:
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1041, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0803, lag: 0, problem: ''}
    findings:
    - code: settings-differ
      text: the settings of robot_2 differ from those of robot_1 (tasks_discount is 0.2, not 0.1)
      fix: give all robots the same swarm.yaml, and restart those that had another
      robots: [robot_1, robot_2]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728101343328195
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82714099712
        write_s: 0.0165
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0044
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728101383520596
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82714054656
        write_s: 0.0126
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0248
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728102031546834
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82713784320
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_2:
        time_ns: 1798728102050223628
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82713784320
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
