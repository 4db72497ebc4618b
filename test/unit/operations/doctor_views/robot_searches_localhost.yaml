file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true}, "consensus": {"memory":
    true}, "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 42
shell: {ROS_DOMAIN_ID: '26'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '42', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary, swarm-open, node-open]
observation:
  swarm: field
  view:
    swarm: field
    leader: ''
    term: 0
    has_quorum: false
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.7108, state: alive, role: pre_candidate, part: voter, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1799184244618}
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
      fix: start or reconnect 1 of the voters robot_2; if most are gone for good, see `swarm recover --help`
      severity: error
      robots: [robot_1]
    - code: swarm-open
      text: the swarm is open to every host on the network, which can read and command the robots
      fix: 'to close it, remove `open: true` from swarm.yaml and run `swarm keys swarm.yaml`'
      robots: [robot_1]
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm field'
      level: 1
      message: ''
      values: {}
      count: 7
      machine:
        time_ns: 1799184263337838402
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 72135647232
        write_s: 0.0045
        kernel: null
        power_saving: {}
      clock_s: -0.0025
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1799184264136669183
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 72131588096
        write_s: null
        kernel: null
        power_saving: {}
      robot_2:
        time_ns: 1799184264149694381
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 72131588096
        write_s: null
        kernel: null
        power_saving: {}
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
          - {large: false, sent_s: 4202.1475, answered: true}
          - {large: true, sent_s: 4202.1496, answered: true}
          - {large: false, sent_s: 4202.2732, answered: true}
          - {large: false, sent_s: 4202.3877, answered: true}
          - {large: true, sent_s: 4202.3879, answered: true}
          - {large: false, sent_s: 4202.4895, answered: true}
          - {large: false, sent_s: 4202.592, answered: true}
          - {large: true, sent_s: 4202.5922, answered: true}
          - {large: false, sent_s: 4202.6937, answered: true}
          reaches_graph: true
          large_bytes: 1500
        10.77.0.2: {tcp: false, probed: [17900, 17910, 17912, 17914, 17916, 30400, 30410, 30412, 30414,
            30416, 7192], refused: [7192, 17900, 17910, 17912, 17914, 17916, 30400, 30410, 30412, 30414,
            30416]}
      announced: {10.77.0.3: [[DDS, 42]], 10.77.0.1: [[DDS, 42]]}
      seconds: 7.8283
    view:
      swarm: field
      leader: ''
      term: 0
      has_quorum: false
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.7019, state: alive, role: pre_candidate, part: voter, leader: '',
        term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1799184244618}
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
        fix: start or reconnect 1 of the voters robot_2; if most are gone for good, see `swarm recover
          --help`
        severity: error
        robots: [robot_1]
      - code: swarm-open
        text: the swarm is open to every host on the network, which can read and command the robots
        fix: 'to close it, remove `open: true` from swarm.yaml and run `swarm keys swarm.yaml`'
        robots: [robot_1]
  policies:
    robot_1:
      status: 4
      reason: this robot has no quorum; it may be out of date
      swarm: field
      robot: robot_1
      subjects:
        mode:
          keys: {numbers: [], tolerance: [], angles: [], level: committed, confidence: 0.9, correlation: 0.9,
            quorum: majority, settle: 0.05, deadline: 1.0, on_deadline: decide, revise: never, evidence_age_max: 3.0,
            expires_after: 0.0, keep: 0.0, half_life: 0.0, gossip: exact, liars: 0, fusion: log_linear,
            support: 0}
          labels_hashes: [2475493674906020043, 2475493674906020043]
          is_tuned: false
          is_disputed: false
