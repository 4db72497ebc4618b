file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '79'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '79', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: ''
    term: 0
    has_quorum: false
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.871, state: alive, role: follower, part: voter, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798727543572}
    - {robot: robot_2, heard: true, age_s: 0.7042, state: alive, role: follower, part: voter, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798727543644}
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
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0565, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0549, lag: 0, problem: ''}
    findings:
    - code: no-quorum
      text: 'no quorum: 2 of 2 robots heard, 2 voters needed'
      fix: enough voters are in reach, but none leads; if this lasts, check `election_ticks`
      severity: error
      robots: [robot_1, robot_2]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 21
      machine:
        time_ns: 1798727583431339062
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82901782528
        write_s: 0.0311
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0016
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 21
      machine:
        time_ns: 1798727583609273841
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82901762048
        write_s: 0.0191
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0025
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.0028}
    view:
      swarm: ward
      leader: ''
      term: 0
      has_quorum: false
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.0332, state: alive, role: follower, part: voter, leader: '',
        term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798727543572}
      - {robot: robot_2, heard: true, age_s: 0.5659, state: alive, role: follower, part: voter, leader: '',
        term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798727543644}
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
      - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.028, lag: 0, problem: ''}
      - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0232, lag: 0, problem: ''}
      findings:
      - code: no-quorum
        text: 'no quorum: 2 of 2 robots heard, 2 voters needed'
        fix: enough voters are in reach, but none leads; if this lasts, check `election_ticks`
        severity: error
        robots: [robot_1, robot_2]
