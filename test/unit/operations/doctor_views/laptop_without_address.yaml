file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true}, "consensus": {"memory": true},
    "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 42
shell: {ROS_DOMAIN_ID: '43'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '42', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary, swarm-open]
observation:
  swarm: field
  view: {swarm: '', leader: '', term: 0, has_quorum: false, quorum_size: 0, robots: [], links: [], parts: [],
    out_of_reach: [], subjects: [], decisions: [], work: {}, alarms: [], other_swarms: []}
  statuses: {}
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: true}
  network:
    survey: {addresses: [], seconds: 10.1767}
    view: {swarm: '', leader: '', term: 0, has_quorum: false, quorum_size: 0, robots: [], links: [], parts: [],
      out_of_reach: [], subjects: [], decisions: [], work: {}, alarms: [], other_swarms: []}
