file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true}, "consensus": {"memory": true},
    "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 42
shell: {ROS_DOMAIN_ID: '52'}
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
    - {robot: robot_1, heard: true, age_s: 0.2464, state: alive, role: pre_candidate, part: voter, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798726487808}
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
        time_ns: 1798726500682809324
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 83299708928
        write_s: 0.0092
        kernel: null
      clock_s: -0.0021
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798726501011401488
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 83299364864
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798726501012246369
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 83299364864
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
          - {large: false, sent_s: 589.1127, answered: true}
          - {large: true, sent_s: 589.113, answered: true}
          - {large: false, sent_s: 589.2202, answered: true}
          - {large: false, sent_s: 589.3303, answered: true}
          - {large: true, sent_s: 589.3309, answered: true}
          - {large: false, sent_s: 589.4343, answered: true}
          - {large: false, sent_s: 589.5374, answered: true}
          - {large: true, sent_s: 589.5384, answered: true}
          - {large: false, sent_s: 589.6422, answered: true}
          reaches_graph: true
          large_bytes: 1500
        10.77.0.2:
          probed: [17900, 17910, 17912, 17914, 17916]
          answered: [17900, 17910]
          refused: [17912, 17914, 17916]
          announced: [[DDS, 42]]
          trials:
          - {large: false, sent_s: 589.1132, answered: true}
          - {large: true, sent_s: 589.1135}
          - {large: false, sent_s: 589.2241, answered: true}
          - {large: false, sent_s: 589.3314, answered: true}
          - {large: true, sent_s: 589.3316}
          - {large: false, sent_s: 589.4349, answered: true}
          - {large: false, sent_s: 589.5393, answered: true}
          - {large: true, sent_s: 589.5395}
          - {large: false, sent_s: 589.6428, answered: true}
          - {large: false, sent_s: 589.7441, answered: true}
          - {large: true, sent_s: 589.7447}
          - {large: false, sent_s: 589.8503, answered: true}
          - {large: false, sent_s: 589.9515, answered: true}
          - {large: true, sent_s: 589.9522}
          - {large: false, sent_s: 590.0768, answered: true}
          - {large: false, sent_s: 590.2289, answered: true}
          - {large: true, sent_s: 590.2296}
          - {large: false, sent_s: 590.3313, answered: true}
          - {large: false, sent_s: 590.4343, answered: true}
          - {large: true, sent_s: 590.4347}
          - {large: false, sent_s: 590.5368, answered: true}
          - {large: false, sent_s: 590.6441, answered: true}
          - {large: true, sent_s: 590.6448}
          - {large: false, sent_s: 590.7505, answered: true}
          - {large: false, sent_s: 590.8519, answered: true}
          - {large: true, sent_s: 590.8523}
          - {large: false, sent_s: 590.9616, answered: true}
          - {large: false, sent_s: 591.0699, answered: true}
          - {large: true, sent_s: 591.0706}
          - {large: false, sent_s: 591.1718, answered: true}
          - {large: false, sent_s: 591.2779, answered: true}
          - {large: true, sent_s: 591.2825}
          - {large: false, sent_s: 591.3881, answered: true}
          - {large: false, sent_s: 591.4906, answered: true}
          - {large: true, sent_s: 591.491}
          - {large: false, sent_s: 591.5952, answered: true}
          - {large: false, sent_s: 591.6977, answered: true}
          - {large: true, sent_s: 591.6983}
          - {large: false, sent_s: 591.8018, answered: true}
          - {large: false, sent_s: 591.9041, answered: true}
          - {large: true, sent_s: 591.9046}
          - {large: false, sent_s: 592.0054, answered: true}
          - {large: false, sent_s: 592.1134, answered: true}
          - {large: true, sent_s: 592.1201}
          - {large: false, sent_s: 592.3702, answered: true}
          reaches_graph: true
          large_bytes: 1500
      announced: {10.77.0.1: [[DDS, 42]], 10.77.0.2: [[DDS, 42]], 10.77.0.3: [[DDS, 42]]}
      seconds: 10.5891
    view:
      swarm: field
      leader: ''
      term: 0
      has_quorum: false
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.1183, state: alive, role: pre_candidate, part: voter, leader: '',
        term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798726487808}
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
