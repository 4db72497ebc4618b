file:
  text: |
    swarm: ward
    robots: 2
    storage: {folder: storage}
    network: {static_peers: [127.0.0.1], open: true}
    subjects: {sign: {labels: [stop, go]}}
  domain_id: 97
  link_domain_id: 97
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '97'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: LOCALHOST, ROS_DOMAIN_ID: '97', ROS_STATIC_PEERS: 127.0.0.1,
  RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary, swarm-open]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_1
    term: 2
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.2633, state: alive, role: leader, part: voter, leader: robot_1,
      term: 2, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728174562}
    - {robot: robot_2, heard: true, age_s: 0.148, state: alive, role: follower, part: voter, leader: robot_1,
      term: 2, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798728183321}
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
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1896, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1648, lag: 0, problem: ''}
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 6
      machine:
        time_ns: 1798728195307952031
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82605559808
        write_s: 0.0127
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0052
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 7
      machine:
        time_ns: 1798728195387099381
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82605338624
        write_s: 0.013
        kernel: {wmem_max: 2000, rmem_max: 212992, unres_qlen_bytes: 212992}
      clock_s: -0.0119
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728195854864667
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82603995136
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      robot_2:
        time_ns: 1798728195856719302
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82603995136
        write_s: null
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
    holds_all: true
    file_is_temporary: true
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.0863}
    view:
      swarm: ward
      leader: robot_2
      term: 1
      has_quorum: true
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.4813, state: alive, role: follower, part: voter, leader: robot_2,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798728174562}
      - {robot: robot_2, heard: true, age_s: 0.1283, state: alive, role: pre_candidate, part: voter, leader: '',
        term: 1, commit_index: 2, applied_index: 2, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728183321}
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
      - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1951, lag: 0, problem: ''}
      - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1084, lag: 0, problem: ''}
      findings:
      - code: no-quorum
        text: 'no quorum: 2 of 2 robots heard, 2 voters needed'
        fix: enough voters are in reach, but none leads; if this lasts, check `election_ticks`
        severity: error
        robots: [robot_2]
