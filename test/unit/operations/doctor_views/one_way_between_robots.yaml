file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true}, "consensus": {"memory": true},
    "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 42
shell: {ROS_DOMAIN_ID: '73'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '42', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary, swarm-open]
observation:
  swarm: field
  view:
    swarm: field
    leader: ''
    term: 1
    has_quorum: false
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.8022, state: suspect, role: pre_candidate, part: voter, leader: '',
      term: 1, commit_index: 1, applied_index: 1, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 3, diagnosed: true, incarnation: 1798728352161}
    - {robot: robot_2, heard: true, age_s: 0.5996, state: suspect, role: pre_candidate, part: voter, leader: '',
      term: 1, commit_index: 1, applied_index: 1, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 3, diagnosed: true, incarnation: 1798728353257}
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
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm field'
      level: 1
      message: ''
      values: {}
      count: 9
      machine:
        time_ns: 1798728370686648336
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82445066240
        write_s: 0.0037
        kernel: null
      clock_s: -0.0065
    robot_2:
    - name: '/robot_2/consensus_node: swarm field'
      level: 1
      message: ''
      values: {}
      count: 10
      machine:
        time_ns: 1798728370901481543
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82445066240
        write_s: 0.0063
        kernel: null
      clock_s: -0.0024
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728371720554185
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82445049856
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798728371738173266
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82445049856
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
          - {large: false, sent_s: 2460.3937, answered: true}
          - {large: true, sent_s: 2460.394, answered: true}
          - {large: false, sent_s: 2460.585, answered: true}
          - {large: false, sent_s: 2460.6879, answered: true}
          - {large: true, sent_s: 2460.6884, answered: true}
          - {large: false, sent_s: 2460.7913, answered: true}
          - {large: false, sent_s: 2460.8991, answered: true}
          - {large: true, sent_s: 2460.8996, answered: true}
          - {large: false, sent_s: 2461.0738, answered: true}
          reaches_graph: true
          large_bytes: 1500
        10.77.0.2:
          probed: [17900, 17910, 17912, 17914, 17916]
          answered: [17900, 17910]
          refused: [17912, 17914, 17916]
          announced: [[DDS, 42]]
          trials:
          - {large: false, sent_s: 2460.3941, answered: true}
          - {large: true, sent_s: 2460.3942, answered: true}
          - {large: false, sent_s: 2460.5855, answered: true}
          - {large: false, sent_s: 2460.6888, answered: true}
          - {large: true, sent_s: 2460.6889, answered: true}
          - {large: false, sent_s: 2460.7916, answered: true}
          - {large: false, sent_s: 2460.9001, answered: true}
          - {large: true, sent_s: 2460.9002, answered: true}
          - {large: false, sent_s: 2461.0742, answered: true}
          reaches_graph: true
          large_bytes: 1500
      announced: {10.77.0.1: [[DDS, 42]], 10.77.0.2: [[DDS, 42]], 10.77.0.3: [[DDS, 42]]}
      seconds: 3.0423
    view:
      swarm: field
      leader: ''
      term: 1
      has_quorum: false
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.8415, state: suspect, role: pre_candidate, part: voter,
        leader: '', term: 1, commit_index: 1, applied_index: 1, has_quorum: false, bytes_per_second: 0,
        classes: [], refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798728352161}
      - {robot: robot_2, heard: true, age_s: 0.462, state: suspect, role: pre_candidate, part: voter,
        leader: '', term: 1, commit_index: 1, applied_index: 1, has_quorum: false, bytes_per_second: 0,
        classes: [], refused_frames: 0, lost: false, health: 3, diagnosed: true, incarnation: 1798728353257}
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
