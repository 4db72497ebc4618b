file:
  text: '{"swarm": "field", "robots": ["robot_1", "robot_2"], "network": {"discovery": "subnet", "domain_id":
    42, "open": true}, "consensus": {"memory": true}, "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 42
shell: {ROS_DOMAIN_ID: '65'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '42', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary, swarm-open]
observation:
  swarm: field
  view:
    swarm: field
    leader: ''
    term: 0
    has_quorum: false
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.1183, state: alive, role: pre_candidate, part: voter, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798728438053}
    - {robot: robot_2, heard: false, age_s: -1.0, state: unknown, role: '', part: voter, leader: '', term: 0,
      commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [], refused_frames: 0,
      lost: false, health: 0}
    links:
    - {first: robot_1, second: robot_2, hearing: none}
    parts: [[robot_1]]
    out_of_reach: [robot_2]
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
      robots: [robot_1]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm field'
      level: 1
      message: ''
      values: {}
      count: 10
      machine:
        time_ns: 1798728458374373036
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82372362240
        write_s: 0.0459
        kernel: null
      clock_s: -0.0026
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728458623319630
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82372403200
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798728458624416644
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82372403200
        write_s: null
        kernel: null
    holds_all: true
    file_is_temporary: true
  network:
    survey:
      addresses: [10.77.0.1]
      announced: {10.77.0.1: [[DDS, 42]], 10.77.0.2: [[DDS, 42]]}
      deaf: [10.77.0.2]
      seconds: 9.5595
    view:
      swarm: field
      leader: ''
      term: 0
      has_quorum: false
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.9866, state: alive, role: pre_candidate, part: voter, leader: '',
        term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798728438053}
      - {robot: robot_2, heard: false, age_s: -1.0, state: unknown, role: '', part: voter, leader: '',
        term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0}
      links:
      - {first: robot_1, second: robot_2, hearing: none}
      parts: [[robot_1]]
      out_of_reach: [robot_2]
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
        robots: [robot_1]
