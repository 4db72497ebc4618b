file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true, "link": "zenoh"}, "consensus":
    {"memory": true}, "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 92
shell: {ROS_DOMAIN_ID: '67'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SYSTEM_DEFAULT, ROS_DOMAIN_ID: '62', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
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
    - {robot: robot_1, heard: true, age_s: 0.4055, state: alive, role: pre_candidate, part: voter, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798728941478}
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
      text: 'no robot is heard on `link: zenoh` in domain 92 with `discovery: subnet`: they are off or
        out of range, or `network` differs in their swarm.yaml'
      robots: [robot_1]
  statuses:
    robot_1:
    - {name: '/robot_1/consensus_node: stations', level: 0, message: '', values: {}, count: 9}
    - name: '/robot_1/consensus_node: swarm field'
      level: 1
      message: ''
      values: {}
      count: 9
      machine:
        time_ns: 1798728998264482306
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82473218048
        write_s: 0.0283
        kernel: null
      clock_s: -0.0559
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
        time_ns: 1798728999132076568
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82473218048
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798728999154670904
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82473218048
        write_s: null
        kernel: null
    holds_all: true
    file_is_temporary: true
  network:
    survey:
      addresses: [10.77.0.3]
      hosts:
        10.77.0.1:
          probed: [7192]
          answered: [7192]
          announced: [[DDS, 42], [DDS, 92], [Zenoh, 92]]
          trials:
          - {large: false, sent_s: 3079.3321, answered: true}
          - {large: false, sent_s: 3079.4466, answered: true}
          - {large: false, sent_s: 3079.6762, answered: true}
          - {large: false, sent_s: 3079.8111, answered: true}
          - {large: false, sent_s: 3079.9152, answered: true}
          - {large: false, sent_s: 3080.0201, answered: true}
        10.77.0.2:
          probed: [7192]
          answered: [7192]
          trials:
          - {large: false, sent_s: 3079.3323, answered: true}
          - {large: false, sent_s: 3079.4469, answered: true}
          - {large: false, sent_s: 3079.6763, answered: true}
          - {large: false, sent_s: 3079.8113, answered: true}
          - {large: false, sent_s: 3079.9153, answered: true}
          - {large: false, sent_s: 3080.0203, answered: true}
      announced: {10.77.0.1: [[DDS, 42], [DDS, 92], [Zenoh, 92]], 10.77.0.3: [[Zenoh, 92]]}
      seconds: 17.9856
    view:
      swarm: field
      leader: ''
      term: 0
      has_quorum: false
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.2566, state: alive, role: pre_candidate, part: voter, leader: '',
        term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798728941478}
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
        text: 'no robot is heard on `link: zenoh` in domain 92 with `discovery: subnet`: they are off
          or out of range, or `network` differs in their swarm.yaml'
        robots: [robot_1]
