file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '19'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '19', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_2
    term: 2
    has_quorum: true
    quorum_size: 1
    robots:
    - {robot: robot_1, heard: true, age_s: 0.6764, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 4, applied_index: 4, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 223, lost: false, health: 6, diagnosed: true, incarnation: 1798727467861}
    - {robot: robot_2, heard: true, age_s: 0.0445, state: alive, role: leader, part: voter, leader: robot_2,
      term: 2, commit_index: 4, applied_index: 4, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 159, lost: false, health: 3, diagnosed: true, incarnation: 1798727507365}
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
    - code: logs-differ
      text: 'the logs differ at index 4: robot_1 against robot_2'
      fix: look for a second swarm of this name, or a disk that was restored from a copy
      severity: error
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 5
      machine:
        time_ns: 1798727530051381073
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82937597952
        write_s: 0.0363
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0043
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798727530298424709
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82937622528
        write_s: 0.0372
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.1089
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.0134}
    view:
      swarm: ward
      leader: robot_2
      term: 2
      has_quorum: true
      quorum_size: 1
      robots:
      - {robot: robot_1, heard: true, age_s: 0.2259, state: alive, role: leader, part: voter, leader: robot_1,
        term: 1, commit_index: 4, applied_index: 4, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 219, lost: false, health: 6, diagnosed: true, incarnation: 1798727467861}
      - {robot: robot_2, heard: true, age_s: 1.1355, state: alive, role: leader, part: voter, leader: robot_2,
        term: 2, commit_index: 4, applied_index: 4, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 141, lost: false, health: 1, diagnosed: true, incarnation: 1798727507365}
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
      - code: logs-differ
        text: 'the logs differ at index 4: robot_1 against robot_2'
        fix: look for a second swarm of this name, or a disk that was restored from a copy
        severity: error
