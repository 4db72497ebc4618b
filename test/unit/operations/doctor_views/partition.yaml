file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true}, "consensus": {"memory": true},
    "subjects": {"mode": {"level": "committed"}}}'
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
    - {robot: robot_1, heard: true, age_s: 0.6411, state: alive, role: pre_candidate, part: voter, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798728368188}
    - {robot: robot_2, heard: true, age_s: 0.6968, state: alive, role: pre_candidate, part: voter, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728368205}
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
      robots: [robot_1, robot_2]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm field'
      level: 1
      message: ''
      values: {}
      count: 9
      machine:
        time_ns: 1798728381650921422
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82428186624
        write_s: 0.0278
        kernel: null
      clock_s: -0.0111
    robot_2:
    - name: '/robot_2/consensus_node: swarm field'
      level: 1
      message: ''
      values: {}
      count: 10
      machine:
        time_ns: 1798728381601868412
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82428186624
        write_s: 0.0237
        kernel: null
      clock_s: -0.0064
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728382498401426
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82428018688
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798728382499600950
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82428018688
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
          - {large: false, sent_s: 2471.6306, answered: true}
          - {large: true, sent_s: 2471.631, answered: true}
          - {large: false, sent_s: 2471.7761, answered: true}
          - {large: false, sent_s: 2471.8985, answered: true}
          - {large: true, sent_s: 2471.8991, answered: true}
          - {large: false, sent_s: 2472.0361, answered: true}
          - {large: false, sent_s: 2472.1602, answered: true}
          - {large: true, sent_s: 2472.1609, answered: true}
          - {large: false, sent_s: 2472.2636, answered: true}
          reaches_graph: true
          large_bytes: 1500
        10.77.0.2:
          probed: [17900, 17910, 17912, 17914, 17916]
          answered: [17900, 17910]
          refused: [17912, 17914, 17916]
          announced: [[DDS, 42]]
          trials:
          - {large: false, sent_s: 2471.7112, answered: true}
          - {large: true, sent_s: 2471.7113, answered: true}
          - {large: false, sent_s: 2471.8319, answered: true}
          - {large: false, sent_s: 2471.9745, answered: true}
          - {large: true, sent_s: 2471.9747, answered: true}
          - {large: false, sent_s: 2472.1043, answered: true}
          - {large: false, sent_s: 2472.2119, answered: true}
          - {large: true, sent_s: 2472.2121, answered: true}
          - {large: false, sent_s: 2472.3161, answered: true}
          reaches_graph: true
          large_bytes: 1500
      announced: {10.77.0.1: [[DDS, 42]], 10.77.0.2: [[DDS, 42]], 10.77.0.3: [[DDS, 42]]}
      seconds: 3.1021
    view:
      swarm: field
      leader: ''
      term: 0
      has_quorum: false
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.2787, state: alive, role: pre_candidate, part: voter, leader: '',
        term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798728368188}
      - {robot: robot_2, heard: true, age_s: 0.0328, state: alive, role: pre_candidate, part: voter, leader: '',
        term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728368205}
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
        robots: [robot_1, robot_2]
