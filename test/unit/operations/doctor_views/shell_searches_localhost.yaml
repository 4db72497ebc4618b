file: null
shell: {ROS_DOMAIN_ID: '42'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: LOCALHOST, ROS_DOMAIN_ID: '42', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ''
  view: {swarm: '', leader: '', term: 0, has_quorum: false, quorum_size: 0, robots: [], links: [], parts: [],
    out_of_reach: [], subjects: [], decisions: [], work: {}, alarms: [], other_swarms: []}
  statuses: {}
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: false}
  network:
    survey:
      addresses: [10.77.0.3]
      announced: {10.77.0.1: [[DDS, 42]]}
      seconds: 8.0449
    view: {swarm: '', leader: '', term: 0, has_quorum: false, quorum_size: 0, robots: [], links: [], parts: [],
      out_of_reach: [], subjects: [], decisions: [], work: {}, alarms: [], other_swarms: []}
