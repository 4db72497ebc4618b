file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true, "link": "zenoh", "routers": ["10.77.0.1"]},
    "consensus": {"memory": true}, "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 92
shell: {ROS_DOMAIN_ID: '70'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SYSTEM_DEFAULT, ROS_DOMAIN_ID: '81', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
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
    - {robot: robot_1, heard: true, age_s: 0.0542, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798731613337}
    - {robot: robot_2, heard: true, age_s: 0.0584, state: alive, role: follower, part: voter, leader: robot_1,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798731612996}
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
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0292, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0241, lag: 0, problem: ''}
  statuses:
    robot_1:
    - {name: '/robot_1/consensus_node: stations', level: 0, message: '', values: {}, count: 3}
    - name: '/robot_1/consensus_node: swarm field'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798731625820632262
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 74419720192
        write_s: 0.0064
        kernel: null
      clock_s: -0.0164
    robot_2:
    - {name: '/robot_2/consensus_node: stations', level: 0, message: '', values: {}, count: 3}
    - name: '/robot_2/consensus_node: swarm field'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798731625812339254
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 74419720192
        write_s: 0.0043
        kernel: null
      clock_s: -0.0085
  station:
    name: '/station_node: station'
    level: 0
    message: ''
    values: {only robots: robot_1 robot_2}
    count: 4
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798731625950864565
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 74419720192
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798731625951520346
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 74419720192
        write_s: null
        kernel: null
    holds_all: true
    file_is_temporary: true
  network:
    survey:
      addresses: [10.77.0.3]
      routers:
      - - [tcp, 10.77.0.1, 7447]
        - {tcp: true, refused: [7447]}
      seconds: 3.0331
    view:
      swarm: field
      leader: robot_1
      term: 1
      has_quorum: true
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.9023, state: alive, role: leader, part: voter, leader: robot_1,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798731613337}
      - {robot: robot_2, heard: true, age_s: 0.88, state: alive, role: follower, part: voter, leader: robot_1,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798731612996}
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
      - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0107, lag: 0, problem: ''}
      - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.01, lag: 0, problem: ''}
