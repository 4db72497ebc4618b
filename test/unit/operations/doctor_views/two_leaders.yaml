file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '19'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '19', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_1
    term: 1
    has_quorum: true
    quorum_size: 1
    robots:
    - {robot: robot_1, heard: true, age_s: 0.1654, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 81, lost: false, health: 3, diagnosed: true, incarnation: 1798727467861}
    - {robot: robot_2, heard: true, age_s: 0.8044, state: alive, role: leader, part: voter, leader: robot_2,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 80, lost: false, health: 0, diagnosed: true, incarnation: 1798727480436}
    links:
    - {first: robot_1, second: robot_2, hearing: none}
    parts: [[robot_1], [robot_2]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    findings:
    - code: several-leaders
      text: 'term 1 has several leaders: robot_1, robot_2'
      fix: look for a second swarm of this name, or a disk that was restored from a copy
      severity: error
    - code: logs-differ
      text: 'the logs differ at index 2: robot_1 against robot_2'
      fix: look for a second swarm of this name, or a disk that was restored from a copy
      severity: error
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798727494457937559
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82964905984
        write_s: 0.0068
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.009
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798727493811253961
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82964971520
        write_s: 0.02
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0124
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.0167}
    view:
      swarm: ward
      leader: robot_1
      term: 1
      has_quorum: true
      quorum_size: 1
      robots:
      - {robot: robot_1, heard: true, age_s: 0.444, state: alive, role: leader, part: voter, leader: robot_1,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 68, lost: false, health: 2, diagnosed: true, incarnation: 1798727467861}
      - {robot: robot_2, heard: true, age_s: 0.4422, state: alive, role: leader, part: voter, leader: robot_2,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 74, lost: false, health: 0, diagnosed: true, incarnation: 1798727480436}
      links:
      - {first: robot_1, second: robot_2, hearing: none}
      parts: [[robot_1], [robot_2]]
      out_of_reach: []
      subjects: []
      decisions: []
      work: {}
      alarms: []
      other_swarms: []
      findings:
      - code: several-leaders
        text: 'term 1 has several leaders: robot_1, robot_2'
        fix: look for a second swarm of this name, or a disk that was restored from a copy
        severity: error
      - code: logs-differ
        text: 'the logs differ at index 2: robot_1 against robot_2'
        fix: look for a second swarm of this name, or a disk that was restored from a copy
        severity: error
