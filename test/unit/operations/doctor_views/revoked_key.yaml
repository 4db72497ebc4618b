file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '39'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '39', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: ''
    term: 1
    has_quorum: false
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.3192, state: suspect, role: pre_candidate, part: voter, leader: '',
      term: 1, commit_index: 2, applied_index: 2, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 753, lost: false, health: 7, diagnosed: true, incarnation: 1798727957789}
    - {robot: robot_2, heard: true, age_s: 0.2643, state: suspect, role: pre_candidate, part: voter, leader: '',
      term: 1, commit_index: 3, applied_index: 3, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 7, diagnosed: true, incarnation: 1798727958171}
    links:
    - {first: robot_1, second: robot_2, hearing: one_way}
    parts: [[robot_1], [robot_2]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    findings:
    - code: no-quorum
      text: 'no quorum: 1 of 2 robots heard, 2 voters needed'
      fix: start or reconnect the voters; if most are gone for good, see `swarm recover`
      severity: error
      robots: [robot_1, robot_2]
    - code: key-problem
      text: the key of this robot was revoked; the other robots ignore it
      robots: [robot_2]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 21
      machine:
        time_ns: 1798728073672036626
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82772987904
        write_s: 0.0279
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.003
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 21
      machine:
        time_ns: 1798728073725890408
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82772979712
        write_s: 0.0199
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0035
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.0366}
    view:
      swarm: ward
      leader: ''
      term: 1
      has_quorum: false
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.487, state: suspect, role: pre_candidate, part: voter,
        leader: '', term: 1, commit_index: 2, applied_index: 2, has_quorum: false, bytes_per_second: 0,
        classes: [], refused_frames: 603, lost: false, health: 7, diagnosed: true, incarnation: 1798727957789}
      - {robot: robot_2, heard: true, age_s: 0.4791, state: suspect, role: pre_candidate, part: voter,
        leader: '', term: 1, commit_index: 3, applied_index: 3, has_quorum: false, bytes_per_second: 0,
        classes: [], refused_frames: 0, lost: false, health: 7, diagnosed: true, incarnation: 1798727958171}
      links:
      - {first: robot_1, second: robot_2, hearing: one_way}
      parts: [[robot_1], [robot_2]]
      out_of_reach: []
      subjects: []
      decisions: []
      work: {}
      alarms: []
      other_swarms: []
      findings:
      - code: no-quorum
        text: 'no quorum: 1 of 2 robots heard, 2 voters needed'
        fix: start or reconnect the voters; if most are gone for good, see `swarm recover`
        severity: error
        robots: [robot_1, robot_2]
      - code: key-problem
        text: the key of this robot was revoked; the other robots ignore it
        robots: [robot_2]
