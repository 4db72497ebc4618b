file: null
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '67'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '67', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view:
    swarm: ward
    leader: ''
    term: 0
    has_quorum: false
    quorum_size: 1
    robots:
    - robot: robot_1
      heard: true
      age_s: 0.8293
      state: alive
      role: follower
      part: voter
      leader: ''
      term: 0
      commit_index: 0
      applied_index: 0
      has_quorum: false
      bytes_per_second: 0
      classes: []
      refused_frames: 0
      lost: true
      health: 1
      diagnosed: true
      incarnation: 1798729108075
    links: []
    parts:
    - [robot_1]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    findings:
    - code: no-quorum
      text: 'no quorum: 1 of 1 robots heard, 1 voters needed'
      fix: enough voters are in reach, but none leads; if this lasts, check `election_ticks`
      severity: error
      robots: [robot_1]
    - code: log-lost
      text: the log of this robot was lost; it does not count until it is readmitted
      fix: keep it in reach of a quorum; if the others have none, see `swarm recover`
      robots: [robot_1]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm ward'
      level: 1
      message: ''
      values: {}
      count: 8
      machine:
        time_ns: 1798729120330724607
        directory: /fleet/storage/ward/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82422697984
        write_s: 0.0387
        kernel: {wmem_max: 4194304, rmem_max: 4194304, unres_qlen_bytes: 212992}
      clock_s: -0.0046
  station: null
  own_graph_findings: []
  storage:
    reports: {}
    holds_all: true
    file_is_temporary: false
  network:
    survey:
      addresses: [192.0.2.1]
      seconds: 3.0369
    view:
      swarm: ward
      leader: ''
      term: 0
      has_quorum: false
      quorum_size: 1
      robots:
      - robot: robot_1
        heard: true
        age_s: 0.7831
        state: alive
        role: follower
        part: voter
        leader: ''
        term: 0
        commit_index: 0
        applied_index: 0
        has_quorum: false
        bytes_per_second: 0
        classes: []
        refused_frames: 0
        lost: true
        health: 1
        diagnosed: true
        incarnation: 1798729108075
      links: []
      parts:
      - [robot_1]
      out_of_reach: []
      subjects: []
      decisions: []
      work: {}
      alarms: []
      other_swarms: []
      findings:
      - code: no-quorum
        text: 'no quorum: 1 of 1 robots heard, 1 voters needed'
        fix: enough voters are in reach, but none leads; if this lasts, check `election_ticks`
        severity: error
        robots: [robot_1]
      - code: log-lost
        text: the log of this robot was lost; it does not count until it is readmitted
        fix: keep it in reach of a quorum; if the others have none, see `swarm recover`
        robots: [robot_1]
