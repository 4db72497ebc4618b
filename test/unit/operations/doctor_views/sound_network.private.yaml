file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true, "link": "private"}, "consensus":
    {"memory": true}, "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 92
shell: {ROS_DOMAIN_ID: '24'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SYSTEM_DEFAULT, ROS_DOMAIN_ID: '28', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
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
    - {robot: robot_1, heard: true, age_s: 0.2004, state: alive, role: leader, part: voter, leader: robot_1,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728757862}
    - {robot: robot_2, heard: true, age_s: 0.279, state: alive, role: follower, part: voter, leader: robot_1,
      term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
      refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728757545}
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
    - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0243, lag: 0, problem: ''}
    - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0236, lag: 0, problem: ''}
  statuses:
    robot_1:
    - {name: '/robot_1/consensus_node: stations', level: 0, message: '', values: {}, count: 4}
    - name: '/robot_1/consensus_node: swarm field'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728800038472507
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82539130880
        write_s: 0.0042
        kernel: null
      clock_s: -0.3995
    robot_2:
    - {name: '/robot_2/consensus_node: stations', level: 0, message: '', values: {}, count: 5}
    - name: '/robot_2/consensus_node: swarm field'
      level: 0
      message: ''
      values: {}
      count: 4
      machine:
        time_ns: 1798728800022024561
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82539130880
        write_s: 0.0089
        kernel: null
      clock_s: -0.323
  station:
    name: '/station_node: station'
    level: 0
    message: ''
    values: {only robots: robot_1 robot_2}
    count: 6
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798728802061695509
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 82539130880
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798728802064003809
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 82539130880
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
          announced: [[DDS, 92]]
          trials:
          - {large: false, sent_s: 2886.9762, answered: true}
          - {large: true, sent_s: 2886.9926, answered: true}
          - {large: false, sent_s: 2887.1081, answered: true}
          - {large: false, sent_s: 2887.2847, answered: true}
          - {large: true, sent_s: 2887.3214, answered: true}
          - {large: false, sent_s: 2887.4237, answered: true}
          - {large: false, sent_s: 2887.6111, answered: true}
          - {large: true, sent_s: 2887.6155, answered: true}
          - {large: false, sent_s: 2887.7896, answered: true}
          reaches_graph: true
          large_bytes: 1500
        10.77.0.2:
          probed: [30400, 30410, 30412, 30414, 30416]
          answered: [30400, 30410]
          refused: [30412, 30414, 30416]
          announced: [[DDS, 92]]
          trials:
          - {large: false, sent_s: 2886.9937, answered: true}
          - {large: true, sent_s: 2886.9993, answered: true}
          - {large: false, sent_s: 2887.1085, answered: true}
          - {large: false, sent_s: 2887.3217, answered: true}
          - {large: true, sent_s: 2887.3217, answered: true}
          - {large: false, sent_s: 2887.4244, answered: true}
          - {large: false, sent_s: 2887.616, answered: true}
          - {large: true, sent_s: 2887.6161, answered: true}
          - {large: false, sent_s: 2887.8123, answered: true}
          reaches_graph: true
          large_bytes: 1500
      announced: {10.77.0.1: [[DDS, 92]], 10.77.0.2: [[DDS, 92]], 10.77.0.3: [[DDS, 92]]}
      seconds: 11.2093
    view:
      swarm: field
      leader: robot_1
      term: 1
      has_quorum: true
      quorum_size: 2
      robots:
      - {robot: robot_1, heard: true, age_s: 0.5439, state: alive, role: leader, part: voter, leader: robot_1,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728757862}
      - {robot: robot_2, heard: true, age_s: 0.2487, state: alive, role: follower, part: voter, leader: robot_1,
        term: 1, commit_index: 2, applied_index: 2, has_quorum: true, bytes_per_second: 0, classes: [],
        refused_frames: 0, lost: false, health: 0, diagnosed: true, incarnation: 1798728757545}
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
      - {robot: robot_2, peer: robot_1, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0308, lag: 0, problem: ''}
      - {robot: robot_1, peer: robot_2, loss_in: 0.0, loss_out: 0.0, round_trip_s: 0.0162, lag: 0, problem: ''}
