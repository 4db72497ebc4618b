file:
  text: '{"swarm": "field", "robots": [{"name": "robot_1", "host": "10.77.0.1"}, {"name": "robot_2", "host":
    "10.77.0.2"}], "network": {"discovery": "subnet", "domain_id": 42, "open": true, "link": "zenoh", "routers": ["10.77.0.1"]},
    "consensus": {"memory": true}, "subjects": {"mode": {"level": "committed"}}}'
  domain_id: 42
  link_domain_id: 92
shell: {ROS_DOMAIN_ID: '70'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SYSTEM_DEFAULT, ROS_DOMAIN_ID: '48', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary, swarm-open]
observation:
  swarm: field
  view: {swarm: '', leader: '', term: 0, has_quorum: false, quorum_size: 0, robots: [], links: [], parts: [],
    out_of_reach: [], subjects: [], decisions: [], work: {}, alarms: [], other_swarms: []}
  statuses: {}
  station:
    name: '/station_node: station'
    level: 2
    message: ''
    values: {only robots: robot_1 robot_2}
    count: 14
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: true}
  network:
    survey:
      addresses: [10.77.0.3]
      routers:
      - - [tcp, 10.77.0.1, 7447]
        - {tcp: false, refused: [7447]}
      seconds: 16.5569
    view: {swarm: '', leader: '', term: 0, has_quorum: false, quorum_size: 0, robots: [], links: [], parts: [],
      out_of_reach: [], subjects: [], decisions: [], work: {}, alarms: [], other_swarms: []}
