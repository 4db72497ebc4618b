file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "localhost", "domain_id": 42, "open": true, "link": "zenoh", "static_peers":
    ["10.77.0.1", "10.77.0.2"]}, "consensus": {"memory": true}, "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 92
shell: {ROS_DOMAIN_ID: '52'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SYSTEM_DEFAULT, ROS_DOMAIN_ID: '55', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary, swarm-open]
observation:
  swarm: field
  view:
    swarm: field
    leader: robot_1
    term: 1
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.3184, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798726541115}
    - {robot: robot_2, heard: true, age_s: 0.3005, state: alive, role: follower, part: voter, leader: robot_1,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 1, diagnosed: true, incarnation: 1798726541025}
    links:
    - {first: robot_1, second: robot_2, hearing: both}
    parts: [[robot_1, robot_2]]
    out_of_reach: []
    subjects: []
    decisions: []
    work: {}
    alarms: []
    other_swarms: []
    link_rows:
    - {robot: robot_2, peer: robot_1, loss_in: 0.0001, loss_out: 0.0, round_trip_s: 0.087, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0143, lag: 0, problem: ''}
  statuses:
    robot_1:
    - {name: '/robot_1/consensus_node: stations', level: 0, message: '', values: {}, count: 2}
    - name: '/robot_1/consensus_node: swarm field'
      level: 0
      message: ''
      values: {}
      count: 2
      machine:
        time_ns: 1798726563410194728
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 83274444800
        write_s: 0.0115
        kernel: null
      clock_s: -0.059
    robot_2:
    - {name: '/robot_2/consensus_node: stations', level: 0, message: '', values: {}, count: 2}
    - name: '/robot_2/consensus_node: swarm field'
      level: 0
      message: ''
      values: {}
      count: 2
      machine:
        time_ns: 1798726563441923318
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 83274444800
        write_s: 0.0102
        kernel: null
      clock_s: -0.0459
  station:
    name: '/station_node: station'
    level: 0
    message: ''
    values: {only robots: robot_1 robot_2}
    count: 3
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798726563915498061
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 83274354688
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798726563985611935
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 83274354688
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
          trials:
          - {large: false, sent_s: 652.7719, answered: true}
          - {large: false, sent_s: 652.8738, answered: true}
          - {large: false, sent_s: 653.0314, answered: true}
          - {large: false, sent_s: 653.1371, answered: true}
          - {large: false, sent_s: 653.2423, answered: true}
          - {large: false, sent_s: 653.3436, answered: true}
        10.77.0.2:
          probed: [7192]
          answered: [7192]
          trials:
          - {large: false, sent_s: 652.7722, answered: true}
          - {large: false, sent_s: 652.874, answered: true}
          - {large: false, sent_s: 653.0315, answered: true}
          - {large: false, sent_s: 653.1372, answered: true}
          - {large: false, sent_s: 653.2425, answered: true}
          - {large: false, sent_s: 653.3437, answered: true}
      seconds: 7.9926
    view:
      swarm: field
      leader: robot_1
      term: 1
      has_quorum: true
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.5951, state: alive, role: leader, part: voter, leader: robot_1,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, incarnation: 1798726541115}
      - {robot: robot_2, heard: true, age_s: 0.3668, state: alive, role: follower, part: voter, leader: robot_1,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, incarnation: 1798726541025}
      links:
      - {first: robot_1, second: robot_2, hearing: both}
      parts: [[robot_1, robot_2]]
      out_of_reach: []
      subjects: []
      decisions: []
      work: {}
      alarms: []
      other_swarms: []
      link_rows:
      - {robot: robot_2, peer: robot_1, loss_in: 0.0001, loss_out: 0.0, round_trip_s: 0.0238, lag: 0,
        problem: ''}
      - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0131, lag: 0, problem: ''}
