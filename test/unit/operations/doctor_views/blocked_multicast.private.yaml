file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true, "link": "private"}, "consensus":
    {"memory": true}, "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 92
shell: {ROS_DOMAIN_ID: '62'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SYSTEM_DEFAULT, ROS_DOMAIN_ID: '39', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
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
    - {robot: robot_1, heard: true, age_s: 0.5968, state: alive, role: pre_candidate, part: voter, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798728877605}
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
    - code: link-problem
      text: 'no robot is heard on `link: private` in domain 92 with `discovery: subnet`: they are off
        or out of range, or `network` differs in their swarm.yaml'
      robots: [robot_1]
  statuses:
    robot_1:
    - {name: '/robot_1/consensus_node: stations', level: 0, message: '', values: {}, count: 10}
    - name: '/robot_1/consensus_node: swarm field'
      level: 1
      message: ''
      values: {}
      count: 10
      machine:
        time_ns: 1798728926586458887
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82512293888
        write_s: 0.0056
        kernel: null
      clock_s: -0.0299
  station:
    name: '/station_node: station'
    level: 1
    message: ''
    values: {only robots: robot_1 robot_2}
    count: 10
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728928170878930
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82512293888
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798728928172226071
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82512293888
        write_s: null
        kernel: null
    holds_all: true
    file_is_temporary: true
  network:
    survey:
      addresses: [10.77.0.3]
      hosts:
        10.77.0.1:
          probed: [30400, 30410, 30412, 30414, 30416]
          answered: [30400, 30410]
          refused: [30412, 30414, 30416]
          announced: [[DDS, 42], [DDS, 92]]
          trials:
          - {large: false, sent_s: 3009.1801, answered: true}
          - {large: true, sent_s: 3009.1806, answered: true}
          - {large: false, sent_s: 3009.2935, answered: true}
          - {large: false, sent_s: 3009.424, answered: true}
          - {large: true, sent_s: 3009.4244, answered: true}
          - {large: false, sent_s: 3009.5526, answered: true}
          - {large: false, sent_s: 3009.6627, answered: true}
          - {large: true, sent_s: 3009.6631, answered: true}
          - {large: false, sent_s: 3009.8051, answered: true}
          reaches_graph: true
          large_bytes: 1500
        10.77.0.2:
          probed: [30400, 30410, 30412, 30414, 30416]
          answered: [30400, 30410]
          refused: [30412, 30414, 30416]
          trials:
          - {large: false, sent_s: 3009.294, answered: true}
          - {large: true, sent_s: 3009.3098, answered: true}
          - {large: false, sent_s: 3009.4247, answered: true}
          - {large: false, sent_s: 3009.5531, answered: true}
          - {large: true, sent_s: 3009.5532, answered: true}
          - {large: false, sent_s: 3009.6634, answered: true}
          - {large: false, sent_s: 3009.8285, answered: true}
          - {large: true, sent_s: 3009.8287, answered: true}
          - {large: false, sent_s: 3009.9358, answered: true}
          reaches_graph: true
          large_bytes: 1500
      announced: {10.77.0.1: [[DDS, 42], [DDS, 92]], 10.77.0.3: [[DDS, 92]]}
      seconds: 17.5066
    view:
      swarm: field
      leader: ''
      term: 0
      has_quorum: false
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.5835, state: alive, role: pre_candidate, part: voter, leader: '',
        term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 2, diagnosed: true, incarnation: 1798728877605}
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
      - code: link-problem
        text: 'no robot is heard on `link: private` in domain 92 with `discovery: subnet`: they are off
          or out of range, or `network` differs in their swarm.yaml'
        robots: [robot_1]
