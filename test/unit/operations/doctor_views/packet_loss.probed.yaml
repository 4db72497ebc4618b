file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true}, "consensus": {"memory": true},
    "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 42
shell: {ROS_DOMAIN_ID: '67'}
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
    - {robot: robot_1, heard: true, age_s: 0.1954, state: alive, role: follower, part: voter, leader: robot_2,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728382733}
    - {robot: robot_2, heard: true, age_s: 0.0892, state: alive, role: leader, part: voter, leader: robot_2,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728383561}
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
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.417, round_trip_s: 0.0148, lag: 0, problem: ''}
    - {robot: robot_2, peer: robot_1, loss_in: 0.4169, loss_out: 0.0, round_trip_s: 0.014, lag: 0, problem: ''}
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm field'
      level: 0
      message: ''
      values: {}
      count: 8
      machine:
        time_ns: 1798728403566307677
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82413879296
        write_s: 0.0086
        kernel: null
      clock_s: -0.0058
    robot_2:
    - name: '/robot_2/consensus_node: swarm field'
      level: 0
      message: ''
      values: {}
      count: 8
      machine:
        time_ns: 1798728403674223738
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82413879296
        write_s: 0.0049
        kernel: null
      clock_s: -0.0019
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728404119460493
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82413879296
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798728404120551642
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82413879296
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
          - {large: false, sent_s: 2494.9442, answered: true}
          - {large: true, sent_s: 2494.9447, answered: true}
          - {large: false, sent_s: 2495.0496, answered: true}
          - {large: false, sent_s: 2495.1642, answered: true}
          - {large: true, sent_s: 2495.1648, answered: true}
          - {large: false, sent_s: 2495.2906, answered: true}
          - {large: false, sent_s: 2495.4761, answered: true}
          - {large: true, sent_s: 2495.4764, answered: true}
          - {large: false, sent_s: 2495.6473, answered: true}
          reaches_graph: true
          large_bytes: 1500
        10.77.0.2:
          probed: [17900, 17910, 17912, 17914, 17916]
          answered: [17900, 17910]
          refused: [17914, 17916]
          announced: [[DDS, 42]]
          trials:
          - {large: false, sent_s: 2494.9451}
          - {large: true, sent_s: 2494.9453, answered: true}
          - {large: false, sent_s: 2495.0499, answered: true}
          - {large: false, sent_s: 2495.1653, answered: true}
          - {large: true, sent_s: 2495.1654}
          - {large: false, sent_s: 2495.2912, answered: true}
          - {large: false, sent_s: 2495.4765, answered: true}
          - {large: true, sent_s: 2495.4766, answered: true}
          - {large: false, sent_s: 2495.6477}
          - {large: false, sent_s: 2495.749}
          - {large: true, sent_s: 2495.7495}
          - {large: false, sent_s: 2495.9165}
          - {large: false, sent_s: 2496.0645, answered: true}
          - {large: true, sent_s: 2496.0648}
          - {large: false, sent_s: 2496.1746}
          - {large: false, sent_s: 2496.2783, answered: true}
          - {large: true, sent_s: 2496.2809}
          - {large: false, sent_s: 2496.4084, answered: true}
          - {large: false, sent_s: 2496.5165}
          - {large: true, sent_s: 2496.5169}
          - {large: false, sent_s: 2496.6345}
          - {large: false, sent_s: 2496.7526}
          - {large: true, sent_s: 2496.753, answered: true}
          - {large: false, sent_s: 2496.8763}
          - {large: false, sent_s: 2496.9843, answered: true}
          - {large: true, sent_s: 2497.0826, answered: true}
          - {large: false, sent_s: 2497.2047}
          - {large: false, sent_s: 2497.3119, answered: true}
          - {large: true, sent_s: 2497.3135, answered: true}
          - {large: false, sent_s: 2497.4199}
          - {large: false, sent_s: 2497.578}
          - {large: true, sent_s: 2497.5841, answered: true}
          - {large: false, sent_s: 2497.7029, answered: true}
          - {large: false, sent_s: 2497.8201}
          - {large: true, sent_s: 2497.8206, answered: true}
          - {large: false, sent_s: 2497.9428}
          - {large: false, sent_s: 2498.0855}
          - {large: true, sent_s: 2498.0865, answered: true}
          - {large: false, sent_s: 2498.2041}
          - {large: false, sent_s: 2498.3326, answered: true}
          - {large: true, sent_s: 2498.3333}
          - {large: false, sent_s: 2498.4358, answered: true}
          - {large: false, sent_s: 2498.5635, answered: true}
          - {large: true, sent_s: 2498.5679}
          - {large: false, sent_s: 2498.682}
          reaches_graph: true
          large_bytes: 1500
      announced: {10.77.0.1: [[DDS, 42]], 10.77.0.2: [[DDS, 42]], 10.77.0.3: [[DDS, 42]]}
      seconds: 7.8157
    view:
      swarm: field
      leader: robot_2
      term: 1
      has_quorum: true
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.1743, state: alive, role: follower, part: voter, leader: robot_2,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728382733}
      - {robot: robot_2, heard: true, age_s: 0.0681, state: alive, role: leader, part: voter, leader: robot_2,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728383561}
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
      - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.417, round_trip_s: 0.0148, lag: 0, problem: ''}
      - {robot: robot_2, peer: robot_1, loss_in: 0.4169, loss_out: 0.0, round_trip_s: 0.014, lag: 0, problem: ''}
