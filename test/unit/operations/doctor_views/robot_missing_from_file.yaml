file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '64'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '64', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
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
    - {robot: robot_1, heard: true, age_s: 0.2297, state: suspect, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 369, lost: false, health: 4, diagnosed: true, incarnation: 1798727847781}
    - robot: robot_2
      heard: true
      age_s: 0.4003
      state: alive
      role: pre_candidate
      part: voter
      leader: ''
      term: 0
      commit_index: 0
      applied_index: 0
      has_quorum: false
      bytes_per_second: 0
      classes: []
      refused_frames: 0
      lost: false
      health: 5
      admission: 'robot_2 is not in the swarm.yaml of robot_1, so they do not hear it: start all robots
        with the same file (here: robot_1, robot_2)'
      diagnosed: true
      incarnation: 1798727866996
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
      robots: [robot_2]
    - code: members-differ
      text: 'robot_2 is not in the swarm.yaml of robot_1, so they do not hear it: start all robots with
        the same file (here: robot_1, robot_2)'
      robots: [robot_2]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 0
      message: ''
      values: {}
      count: 21
      machine:
        time_ns: 1798727911035812906
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82764947456
        write_s: 0.0293
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0085
    robot_2:
    - name: '/robot_2/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 21
      machine:
        time_ns: 1798727910886162926
        directory: /fleet/storage/ward/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82764959744
        write_s: 0.0344
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0025
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey: {addresses: [192.0.2.1], seconds: 3.0838}
    view:
      swarm: ward
      leader: robot_1
      term: 1
      has_quorum: true
      quorum_size: 1
      robots:
      - {robot: robot_1, heard: true, age_s: 0.4903, state: suspect, role: leader, part: voter, leader: robot_1,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 201, lost: false, health: 4, diagnosed: true, incarnation: 1798727847781}
      - robot: robot_2
        heard: true
        age_s: 0.57
        state: alive
        role: pre_candidate
        part: voter
        leader: ''
        term: 0
        commit_index: 0
        applied_index: 0
        has_quorum: false
        bytes_per_second: 0
        classes: []
        refused_frames: 0
        lost: false
        health: 5
        admission: 'robot_2 is not in the swarm.yaml of robot_1, so they do not hear it: start all robots
          with the same file (here: robot_1, robot_2)'
        diagnosed: true
        incarnation: 1798727866996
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
        robots: [robot_2]
      - code: members-differ
        text: 'robot_2 is not in the swarm.yaml of robot_1, so they do not hear it: start all robots with
          the same file (here: robot_1, robot_2)'
        robots: [robot_2]
