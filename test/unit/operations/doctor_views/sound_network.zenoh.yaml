file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true, "link": "zenoh"}, "consensus":
    {"memory": true}, "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 92
shell: {ROS_DOMAIN_ID: '94'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SYSTEM_DEFAULT, ROS_DOMAIN_ID: '17', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary, swarm-open]
observation:
  swarm: field
  view:
    swarm: field
    leader: robot_2
    term: 1
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.0051, state: alive, role: follower, part: voter, leader: robot_2,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728816281}
    - {robot: robot_2, heard: true, age_s: 0.0071, state: alive, role: leader, part: voter, leader: robot_2,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728816681}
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
    - {robot: robot_2, peer: robot_1, loss_in: 0.0003, loss_out: 0.007, round_trip_s: 0.075, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0704, lag: 0, problem: ''}
  statuses:
    robot_1:
    - {name: '/robot_1/consensus_node: stations', level: 0, message: '', values: {}, count: 4}
    - name: '/robot_1/consensus_node: swarm field'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728854984762901
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82529611776
        write_s: 0.0142
        kernel: null
      clock_s: -0.4434
    robot_2:
    - {name: '/robot_2/consensus_node: stations', level: 0, message: '', values: {}, count: 4}
    - name: '/robot_2/consensus_node: swarm field'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728854813282346
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82529611776
        write_s: 0.0079
        kernel: null
      clock_s: -0.6129
  station:
    name: '/station_node: station'
    level: 0
    message: ''
    values: {only robots: robot_1 robot_2}
    count: 5
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728856631811969
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82529595392
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798728856657754873
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82529595392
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
          announced: [[Zenoh, 92]]
          trials:
          - {large: false, sent_s: 2941.854, answered: true}
          - {large: false, sent_s: 2941.9628, answered: true}
          - {large: false, sent_s: 2942.1183, answered: true}
          - {large: false, sent_s: 2942.2223, answered: true}
          - {large: false, sent_s: 2942.3518, answered: true}
          - {large: false, sent_s: 2942.5809, answered: true}
        10.77.0.2:
          probed: [7192]
          answered: [7192]
          announced: [[Zenoh, 92]]
          trials:
          - {large: false, sent_s: 2941.8542, answered: true}
          - {large: false, sent_s: 2941.9629, answered: true}
          - {large: false, sent_s: 2942.1184, answered: true}
          - {large: false, sent_s: 2942.2225, answered: true}
          - {large: false, sent_s: 2942.3626, answered: true}
          - {large: false, sent_s: 2942.581, answered: true}
      announced: {10.77.0.1: [[Zenoh, 92]], 10.77.0.2: [[Zenoh, 92]], 10.77.0.3: [[Zenoh, 92]]}
      seconds: 10.2246
    view:
      swarm: field
      leader: robot_2
      term: 1
      has_quorum: true
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.3144, state: alive, role: follower, part: voter, leader: robot_2,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, incarnation: 1798728816281}
      - {robot: robot_2, heard: true, age_s: 0.3108, state: alive, role: leader, part: voter, leader: robot_2,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, incarnation: 1798728816681}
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
      - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.031, lag: 0, problem: ''}
      - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0276, lag: 0, problem: ''}
