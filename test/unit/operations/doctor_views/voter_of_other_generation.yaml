file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '14'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '14', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: robot_1
    term: 1000078
    has_quorum: true
    quorum_size: 1
    robots:
    - {robot: robot_1, heard: true, age_s: 0.384, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1000078, commit_index: 1000000003, applied_index: 1000000003, has_quorum: true, bytes_per_second: 0,
      classes: [], refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798732678275}
    - {robot: robot_2, heard: true, age_s: 0.0028, state: alive, role: pre_candidate, part: voter, leader: '',
      term: 1, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, incarnation: 1798732681094}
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
    - code: no-quorum
      text: 'no quorum: 1 of 2 robots heard, 2 voters needed'
      fix: start or reconnect the voters; if most are gone for good, see `swarm recover`
      severity: error
      robots: [robot_2]
    - code: other-generation
      text: 'robot_2 runs in generation 0 of this swarm and is ignored by generation 1798732676079: it
        has an older release, or one side was restored'
      fix: stop it; to keep it, update it and run `swarm recover FILE --robot robot_2 --join 1798732676079`
        on it
      robots: [robot_2]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 10
      machine:
        time_ns: 1798732703342126368
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 72854876160
        write_s: 0.0827
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0033
    robot_2:
    - {name: '/robot_2/consensus_node: swarm ward', level: 1, message: '', values: {}, count: 10}
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.044}
    view:
      swarm: ward
      leader: robot_1
      term: 1000078
      has_quorum: true
      quorum_size: 1
      robots:
      - {robot: robot_1, heard: true, age_s: 0.6226, state: alive, role: leader, part: voter, leader: robot_1,
        term: 1000078, commit_index: 1000000003, applied_index: 1000000003, has_quorum: true, bytes_per_second: 0,
        classes: [], refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798732678275}
      - {robot: robot_2, heard: true, age_s: 0.276, state: alive, role: pre_candidate, part: voter, leader: '',
        term: 1, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, incarnation: 1798732681094}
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
      - code: no-quorum
        text: 'no quorum: 1 of 2 robots heard, 2 voters needed'
        fix: start or reconnect the voters; if most are gone for good, see `swarm recover`
        severity: error
        robots: [robot_2]
      - code: other-generation
        text: 'robot_2 runs in generation 0 of this swarm and is ignored by generation 1798732676079:
          it has an older release, or one side was restored'
        fix: stop it; to keep it, update it and run `swarm recover FILE --robot robot_2 --join 1798732676079`
          on it
        robots: [robot_2]
