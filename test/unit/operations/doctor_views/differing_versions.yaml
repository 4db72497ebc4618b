file:
  text: |
    swarm: ward
    robots: 2
    storage: {folder: storage}
    network: {transport: udp}
    subjects: {sign: {labels: [stop, go]}}
  domain_id: 24
  link_domain_id: 24
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '24'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '24', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_2
    term: 1
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.3796, state: alive, role: follower, part: voter, leader: robot_2,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728140465}
    - {robot: robot_2, heard: true, age_s: 0.1728, state: alive, role: leader, part: voter, leader: robot_2,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728146777}
    links:
    - {first: robot_1, second: robot_2, hearing: both}
    parts: [[robot_1, robot_2]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    link_rows:
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0436, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0404, lag: 0, problem: ''}
    findings:
    - code: versions-differ
      text: the version of robot_2 (0.0.1 3c252e6) differs from that of robot_1 (0.5.0 3c252e6)
      fix: update all robots to the same release
      robots: [robot_1, robot_2]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728156550811190
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82645536768
        write_s: 0.0092
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0183
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728156754368414
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82645508096
        write_s: 0.0116
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.012
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728157088020209
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82645467136
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_2:
        time_ns: 1798728157098222288
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82645467136
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network: null
