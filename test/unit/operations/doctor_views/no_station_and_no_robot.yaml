file:
  text: |
    swarm: ward
    robots: 1
    storage: {folder: storage}
    network: {link: private, link_domain_id: 39}
    subjects: {sign: {labels: [stop, go]}}
    keys: {folder: "/fleet/keys"}
    members:
      robot_1: {key: b02ddd151218fafe2bf8939a016d75db4f29a98fc5ca9cef2368d9525aee9a13, role: robot}
      olga: {key: ddad118ff96494d0dd15119050e3142260b672a0d476d552413e1795d6ce4213, role: operator}
  domain_id: 90
  link_domain_id: 39
shell: {ROS_AUTOMATIC_DISCOVERY_RANGE: SUBNET, ROS_DOMAIN_ID: '90'}
environment: {ROS_AUTOMATIC_DISCOVERY_RANGE: SYSTEM_DEFAULT, ROS_DOMAIN_ID: '90', RMW_IMPLEMENTATION: rmw_fastrtps_cpp}
ignore: [disk-temporary]
observation:
  swarm: ward
  view: {swarm: '', leader: '', term: 0, has_quorum: false, quorum_size: 0, robots: [], links: [], parts: [],
    out_of_reach: [], subjects: [], decisions: [], work: {}, alarms: [], other_swarms: []}
  statuses: {}
  station: null
  own_graph_findings: []
  storage: {reports: {}, holds_all: true, file_is_temporary: true}
  network: null
