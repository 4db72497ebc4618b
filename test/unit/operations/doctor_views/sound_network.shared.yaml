file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true, "link": "shared"}, "consensus":
    {"memory": true}, "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 42
shell: {ROS_DOMAIN_ID: '80'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '42', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary, swarm-open]
observation:
  swarm: field
  view:
    swarm: field
    leader: robot_1
    term: 2
    has_quorum: true
    quorum_size: 2
    robots:
    - {robot: robot_1, heard: true, age_s: 0.2463, state: alive, role: leader, part: voter, leader: robot_1,
      term: 2, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798726539654}
    - {robot: robot_2, heard: true, age_s: 0.217, state: alive, role: follower, part: voter, leader: robot_1,
      term: 2, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798726539778}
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
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1048, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0954, lag: 0, problem: ''}
  statuses:
    robot_1:
    - name: '/robot_1/consensus_node: swarm field'
      level: 0
      message: ''
      values: {}
      count: 6
      machine:
        time_ns: 1798726552149979511
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 83276464128
        write_s: 0.0111
        kernel: null
      clock_s: -0.008
    robot_2:
    - name: '/robot_2/consensus_node: swarm field'
      level: 0
      message: ''
      values: {}
      count: 6
      machine:
        time_ns: 1798726552187593326
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 83276464128
        write_s: 0.0111
        kernel: null
      clock_s: -0.0019
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798726552578911515
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 83276455936
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798726552579666159
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 83276455936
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
          - {large: false, sent_s: 648.5483, answered: true}
          - {large: true, sent_s: 648.5486, answered: true}
          - {large: false, sent_s: 648.6843, answered: true}
          - {large: false, sent_s: 648.7859, answered: true}
          - {large: true, sent_s: 648.7862, answered: true}
          - {large: false, sent_s: 648.8914, answered: true}
          - {large: false, sent_s: 648.9987, answered: true}
          - {large: true, sent_s: 648.999, answered: true}
          - {large: false, sent_s: 649.1423, answered: true}
          reaches_graph: true
          large_bytes: 1500
        10.77.0.2:
          probed: [17900, 17910, 17912, 17914, 17916]
          answered: [17900, 17910]
          refused: [17912, 17914, 17916]
          announced: [[DDS, 42]]
          trials:
          - {large: false, sent_s: 648.5489, answered: true}
          - {large: true, sent_s: 648.5773, answered: true}
          - {large: false, sent_s: 648.6847, answered: true}
          - {large: false, sent_s: 648.7865, answered: true}
          - {large: true, sent_s: 648.7865, answered: true}
          - {large: false, sent_s: 648.8917, answered: true}
          - {large: false, sent_s: 648.9991, answered: true}
          - {large: true, sent_s: 648.9992, answered: true}
          - {large: false, sent_s: 649.1425, answered: true}
          reaches_graph: true
          large_bytes: 1500
      announced: {10.77.0.1: [[DDS, 42]], 10.77.0.2: [[DDS, 42]]}
      seconds: 3.0163
    view:
      swarm: field
      leader: robot_1
      term: 2
      has_quorum: true
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.2266, state: alive, role: leader, part: voter, leader: robot_1,
        term: 2, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798726539654}
      - {robot: robot_2, heard: true, age_s: 0.1973, state: alive, role: follower, part: voter, leader: robot_1,
        term: 2, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798726539778}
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
      - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.1048, lag: 0, problem: ''}
      - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0954, lag: 0, problem: ''}
