file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true, "link": "zenoh"}, "consensus":
    {"memory": true}, "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 92
shell: {ROS_DOMAIN_ID: '101'}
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
    - {robot: robot_1, heard: true, age_s: 0.1646, state: alive, role: pre_candidate, part: voter, leader: '',
      term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798731474748}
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
    - {name: '/robot_1/consensus_node: stations', level: 0, message: '', values: {}, count: 15}
    - name: '/robot_1/consensus_node: swarm field'
      level: 1
      message: ''
      values: {}
      count: 15
      machine:
        time_ns: 1798731498289577992
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 74538926080
        write_s: 0.0029
        kernel: null
      clock_s: -0.0219
  station:
    name: '/station_node: station'
    level: 1
    message: ''
    values: {only robots: robot_1 robot_2}
    count: 14
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798731498580875386
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 74538921984
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798731498581839421
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 74538921984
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
          - {large: false, sent_s: 5578.5623, answered: true}
          - {large: false, sent_s: 5578.6703, answered: true}
          - {large: false, sent_s: 5578.7744, answered: true}
          - {large: false, sent_s: 5578.8758, answered: true}
          - {large: false, sent_s: 5578.9764, answered: true}
          - {large: false, sent_s: 5579.0801, answered: true}
        10.77.0.2: {tcp: false, probed: [7192, 17900, 17910, 17912, 17914, 17916, 30400, 30410, 30412,
            30414, 30416], refused: [7192, 17900, 17910, 17912, 17914, 17916, 30400, 30410, 30412, 30414,
            30416], announced: [[DDS, 43], [DDS, 93], [Zenoh, 93]]}
      announced: {10.77.0.1: [[DDS, 42], [DDS, 92], [Zenoh, 92]], 10.77.0.2: [[DDS, 43], [DDS, 93], [
            Zenoh, 93]], 10.77.0.3: [[Zenoh, 92]]}
      seconds: 18.2886
    view:
      swarm: field
      leader: ''
      term: 0
      has_quorum: false
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.1046, state: alive, role: pre_candidate, part: voter, leader: '',
        term: 0, commit_index: 0, applied_index: 0, has_quorum: false, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798731474748}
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
