file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true, "link": "shared"}, "consensus":
    {"memory": true}, "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 42
shell: {ROS_DOMAIN_ID: '99'}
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
    - {robot: robot_1, heard: true, age_s: 0.2942, state: alive, role: pre_candidate, part: voter, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798734041857}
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
      count: 9
      machine:
        time_ns: 1798734068641904748
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 71658467328
        write_s: 0.0077
        kernel: null
      clock_s: -0.0019
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798734069002090009
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 71654031360
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798734069003571629
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 71654031360
        write_s: null
        kernel: null
    holds_all: true
    file_is_temporary: true
  network:
    survey:
      addresses: [10.77.0.3]
      hosts:
        10.77.0.1:
          probed: [17900, 17910, 17912, 17914, 17916]
          answered: [17900, 17910]
          refused: [17912, 17914, 17916]
          announced: [[DDS, 42]]
          trials:
          - {large: false, sent_s: 8158.821, answered: true}
          - {large: true, sent_s: 8158.8213, answered: true}
          - {large: false, sent_s: 8158.925, answered: true}
          - {large: false, sent_s: 8159.0261, answered: true}
          - {large: true, sent_s: 8159.0264, answered: true}
          - {large: false, sent_s: 8159.1275, answered: true}
          - {large: false, sent_s: 8159.2296, answered: true}
          - {large: true, sent_s: 8159.23, answered: true}
          - {large: false, sent_s: 8159.3315, answered: true}
          reaches_graph: true
          large_bytes: 1500
        10.77.0.2: {tcp: false, probed: [17900, 17910, 17912, 17914, 17916, 30400, 30410, 30412, 30414,
            30416, 7192], answered: [30400, 30410], refused: [7192, 17900, 17910, 17912, 17914, 17916,
            30412, 30414, 30416], announced: [[DDS, 92]]}
      announced: {10.77.0.1: [[DDS, 42]], 10.77.0.2: [[DDS, 92]], 10.77.0.3: [[DDS, 42]]}
      seconds: 8.9189
    view:
      swarm: field
      leader: ''
      term: 0
      has_quorum: false
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.1658, state: alive, role: pre_candidate, part: voter, leader: '',
        term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798734041857}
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
