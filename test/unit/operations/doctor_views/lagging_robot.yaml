file:
  text: |
    swarm: ward
    robots: 3
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
  domain_id: 64
  link_domain_id: 64
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '64'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '64', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_2
    term: 4
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.3283, state: alive, role: follower, part: voter, leader: robot_2,
      term: 4, commit_index: 5, applied_index: 5, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798729331885}
    - {robot: robot_2, heard: true, age_s: 0.3566, state: alive, role: leader, part: voter, leader: robot_2,
      term: 4, commit_index: 5, applied_index: 5, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798729331943}
    - robot: robot_3
      heard: true
      age_s: 0.0534
      state: alive
      role: follower
      part: voter
      leader: robot_1
      term: 1
      commit_index: 2
      applied_index: 0
      has_quorum: true
      bytes_per_second: 0
      classes: []
      refused_frames: 0
      lost: false
      health: 0
      problem: 'makes no progress: its log has stopped at entry 0, 6 behind'
      diagnosed: true
      incarnation: 1798729346983
    links:
    - {first: robot_1, second: robot_2, hearing: both}
    - {first: robot_1, second: robot_3, hearing: both}
    - {first: robot_2, second: robot_3, hearing: both}
    parts: [[robot_1, robot_2, robot_3]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    link_rows:
    - robot: robot_1
      peer: robot_3
      loss_in: 0.0
      loss_out: 0.0
      round_trip_s: 0.0324
      lag: 5
      problem: 'makes no progress: its log has stopped at entry 0, 5 behind'
    - robot: robot_2
      peer: robot_3
      loss_in: 0.0
      loss_out: 0.0
      round_trip_s: 0.0259
      lag: 5
      problem: 'makes no progress: its log has stopped at entry 0, 5 behind'
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1228, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1055, lag: 0, problem: ''}
    - {robot: robot_3, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0741, lag: 0, problem: ''}
    - {robot: robot_3, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0205, lag: 0, problem: ''}
    findings:
    - code: no-progress
      text: 'makes no progress: its log has stopped at entry 0, 6 behind'
      fix: check the loss of its links, its disk and the budgets
      robots: [robot_3]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 6
      machine:
        time_ns: 1798729358635320505
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 77336494080
        write_s: 0.0162
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0157
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 6
      machine:
        time_ns: 1798729358612151597
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 77336772608
        write_s: 0.0171
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0066
    robot_3:
    - name: '/robot_3/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798729358919684873
        directory: /fleet/storage/ward/robot_3
        temporary: is below /tmp, which the system cleans
        free_bytes: 77329436672
        write_s: 0.0038
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0063
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798729359513600241
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 77325787136
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_2:
        time_ns: 1798729359515171428
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 77325783040
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_3:
        time_ns: 1798729359516568134
        directory: /fleet/storage/ward/robot_3
        temporary: is below /tmp, which the system cleans
        free_bytes: 77325783040
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
