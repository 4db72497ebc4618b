file:
  text: '{"swarm": "field", "robots": ["robot_1", "robot_2"], "network": {"discovery": "subnet", "domain_id":
    42, "open": true}, "consensus": {"memory": true}, "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 42
shell: {ROS_DOMAIN_ID: '25'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '42', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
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
    - {robot: robot_1, heard: true, age_s: 0.1114, state: alive, role: follower, part: voter, leader: robot_2,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728391242}
    - {robot: robot_2, heard: true, age_s: 0.0855, state: alive, role: leader, part: voter, leader: robot_2,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728392157}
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
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.31, round_trip_s: 0.0717, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.3116, loss_out: 0.0, round_trip_s: 0.0099, lag: 0, problem: ''}
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm field'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728407290980397
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82413748224
        write_s: 0.0104
        kernel: null
      clock_s: -0.015
    robot_2:
    - name: '/robot_2/consensus_node: swarm field'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728407314439081
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82413748224
        write_s: 0.0236
        kernel: null
      clock_s: -0.0189
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728407715943341
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82413748224
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798728407725897833
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82413748224
        write_s: null
        kernel: null
    holds_all: true
    file_is_temporary: true
  network:
    survey:
      addresses: [10.77.0.3]
      announced: {10.77.0.1: [[DDS, 42]], 10.77.0.2: [[DDS, 42]], 10.77.0.3: [[DDS, 42]]}
      seconds: 3.1046
    view:
      swarm: field
      leader: robot_2
      term: 1
      has_quorum: true
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.857, state: alive, role: follower, part: voter, leader: robot_2,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728391242}
      - {robot: robot_2, heard: true, age_s: 0.8911, state: alive, role: leader, part: voter, leader: robot_2,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728392157}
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
      - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.313, round_trip_s: 0.0947, lag: 0, problem: ''}
      - {robot: robot_2, peer: robot_1, loss_in: 0.3129, loss_out: 0.0, round_trip_s: 0.0101, lag: 0,
        problem: ''}
