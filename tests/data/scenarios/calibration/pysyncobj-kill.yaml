# yaml-language-server: $schema=../../../../scenarios/scenario.schema.json
schema: 3
warm_up: 0s
name: pysyncobj-kill
description: The PySyncObj leader is killed, again and again; three members on one machine, as they were measured.
duration: 5min
protocol: {name: pysyncobj, nodes: 3}
network: {latency: {uniform: [50us, 250us]}}
# It keeps its log in memory.
disk: {fsync: 0s}
faults:
  # It starts again 3 s later. The followers have then been connected for 1 to 4 s when the next leader is killed.
  - {when: {event: leader_elected, lasting: 4s}, times: 1000, delay: 650ms, crash: leader, for: 3s}
preconditions: [leader_changes >= 10]
expect:
  election_time: ">= 1s"
