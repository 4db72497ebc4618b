swarm: yard
robots: 2

# Only signed frames travel between the robots, and a laptop needs a station.
# conftest.py adds the keys of the robots, of the operator olga and of the observer otto.
network: {link: private}

consensus:
  # Slow timers keep the leader in office on a busy machine, and idle robots cheap.
  election_ticks: 100
  heartbeat_ticks: 20

velocity_gate: {enabled: true}

subjects:
  mode: {labels: [a, b]}
