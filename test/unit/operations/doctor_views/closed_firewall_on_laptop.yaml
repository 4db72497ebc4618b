file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true}, "consensus": {"memory": true},
    "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 42
shell: {ROS_DOMAIN_ID: '63'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '42', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary, swarm-open]
observation:
  swarm: field
  view: {swarm: '', leader: '', term: 0, has_quorum: false, quorum_size: 0, robots: [], links: [], parts: [],
    out_of_reach: [], subjects: [], decisions: [], work: {}, alarms: [], other_swarms: []}
  statuses: {}
  station: null
  own_graph_findings: []
  storage:
    reports:
      robot_1:
        time_ns: 1798727209499033829
        directory: /fleet/state/swarm_consensus/field/robot_1
        temporary: is below /tmp, which the system cleans
        free_bytes: 83091443712
        write_s: null
        kernel: null
      robot_2:
        time_ns: 1798727209500208273
        directory: /fleet/state/swarm_consensus/field/robot_2
        temporary: is below /tmp, which the system cleans
        free_bytes: 83091443712
        write_s: null
        kernel: null
    holds_all: true
    file_is_temporary: true
  network:
    survey:
      addresses: [10.77.0.3]
      hosts:
        10.77.0.1: {tcp: false, probed: [17900, 17910, 17912, 17914, 17916, 30400, 30410, 30412, 30414,
            30416, 7192], refused: [7192, 17912, 17914, 17916, 30400, 30410, 30412, 30414, 30416]}
        10.77.0.2: {tcp: false, probed: [17900, 17910, 17912, 17914, 17916, 30400, 30410, 30412, 30414,
            30416, 7192], refused: [7192, 17912, 17914, 17916, 30400, 30410, 30412, 30414, 30416]}
      seconds: 7.9103
    view: {swarm: '', leader: '', term: 0, has_quorum: false, quorum_size: 0, robots: [], links: [], parts: [],
      out_of_reach: [], subjects: [], decisions: [], work: {}, alarms: [], other_swarms: []}
