# What a client (n1) and a server (n2) do, and what happens to them. The steps are methods of `program.Program`,
# and the faults are those of scenarios, in whole seconds. Run `make -C validation sockets` after a change.
#
# A segment from 3 s is retransmitted at about 10, 16, 30, 56, 110 and 215 s. No fault ends close to those times,
# because the rounding of timers would then decide the outcome.

exit in a short partition:
  n1: connect, at 3, send late, exit
  n2: accept, recv, recv
  faults: [{at: 2s, isolate: n1, for: 9s}]
exit of the server after its first write, in a partition of 60 s:
  n1: connect, recv
  n2: accept, at 3, send late, exit
  faults: [{at: 2s, isolate: n1, for: 60s}]
kill with only a FIN to send:
  n1: connect
  n2: accept, recv
  faults: [{at: 2s, isolate: n1, for: 9s}, {at: 3s, crash: n1}]
kill in a partition of 45 s:
  n1: connect, at 3, send late
  n2: accept, recv, recv
  faults: [{at: 2s, isolate: n1, for: 45s}, {at: 5s, crash: n1}]
kill in a partition of 60 s:
  n1: connect, at 3, send late
  n2: accept, at 130, send hello, recv, recv, send again
  faults: [{at: 2s, isolate: n1, for: 60s}, {at: 5s, crash: n1}]
kill after 60 s of a partition:
  n1: connect, at 3, send late
  n2: accept, recv
  faults: [{at: 2s, isolate: n1, for: 70s}, {at: 62s, crash: n1}]
kill with unread data:
  n1: connect, at 3, send late
  n2: accept, send unread, at 20, send hello, recv
  faults: [{at: 2s, isolate: n1, for: 9s}, {at: 5s, crash: n1}]
kill, and data reaches the orphan before it retransmits:
  n1: connect, at 3, send late
  n2: accept, at 12, send hello, recv, recv
  faults: [{at: 2s, isolate: n1, for: 9s}, {at: 5s, crash: n1}]
restart in a partition, and the new write overtakes the old:
  n1: connect, at 3, send old
  n1 restarted: at 12, connect, send new
  n2: accept, accept, recv, close, recv, recv
  faults: [{at: 2s, isolate: n1, for: 9s}, {at: 5s, crash: n1, for: 2s}]

close in a partition of 60 s:
  n1: connect, at 3, send late, at 5, close
  n2: accept, recv
  faults: [{at: 2s, isolate: n1, for: 60s}]
half close in a partition of 120 s:
  n1: connect, at 3, send late, at 5, shutdown, send more, recv, recv
  n2: accept, recv, recv, send reply, close
  faults: [{at: 2s, isolate: n1, for: 120s}]
write to a peer that has closed:
  n1: connect, recv, at 3, send first, at 4, recv, send second
  n2: accept, at 2, close
  faults: []
keep-alive to a peer that has closed:
  n1: keepalive 10 2 3, connect, recv, at 55, error, at 90, error, send first
  n2: accept, at 2, close
  faults: []

pause of the sender:
  n1: connect, at 3, send late, recv
  n2: accept, recv, send reply
  faults: [{at: 2s, isolate: n1, for: 9s}, {at: 4s, pause: n1, for: 20s}]
pause of the receiver:
  n1: keepalive 2 1 2, user_timeout 3, at 3, connect, send request, recv
  n2: accept, recv, send reply
  faults: [{at: 2s, pause: n2, for: 20s}]
kill of a paused receiver with unread data:
  n1: connect, at 3, send request, recv, recv, send again, close, at 7, connect
  n2: accept, recv
  faults: [{at: 2s, pause: n2, for: 20s}, {at: 5s, crash: n2}]

power loss without return, with keep-alive and a user timeout:
  n1: keepalive 5 2 3, user_timeout 20, connect, recv, recv, send again
  n2: accept
  faults: [{at: 2s, power_off: n2}]
power loss of the receiver, which returns:
  n1: connect, at 3, send request, recv, close, connect
  n2: accept
  n2 restarted: accept
  faults: [{at: 2s, power_off: n2, for: 9s}]
power loss of a machine with an orphan:
  n1: connect, at 3, send late, exit
  n1 restarted: at 8
  n2: accept, at 20, send hello, recv
  faults: [{at: 2s, isolate: n1, for: 9s}, {at: 5s, power_off: n1, for: 2s}]

# With a cut in one direction, the server sees whether the client sends a reset when it gives up.
keep-alive gives up:
  n1: keepalive 5 2 3, connect, recv
  n2: accept, recv
  faults: [{at: 2s, cut: {from: n2, to: n1}, for: 20s}]
the user timeout expires:
  n1: user_timeout 10, keepalive 3 1 2, connect, at 3, send request, recv, recv, send again
  n2: accept, recv, recv
  faults: [{at: 2s, cut: {from: n2, to: n1}, for: 20s}]
a write during back-off waits for an acknowledgement:
  n1: connect, at 3, send first, at 5, send second
  n2: accept, recv, recv
  faults: [{at: 2s, cut: {from: n2, to: n1}, for: 9s}]
a FIN during back-off waits for an acknowledgement:
  n1: connect, at 3, send first, at 5, exit
  n2: accept, recv, recv
  faults: [{at: 2s, cut: {from: n2, to: n1}, for: 9s}]

a user timeout shortens the life of an orphan:
  n1: user_timeout 5, connect, at 3, send late, exit
  n2: accept, recv
  faults: [{at: 2s, isolate: n1, for: 9s}]
a user timeout prolongs the life of an orphan:
  n1: user_timeout 150, connect, at 3, send late, exit
  n2: accept, recv, recv
  faults: [{at: 2s, isolate: n1, for: 60s}]

connect in a short partition:
  n1: at 3, connect, send hello
  n2: accept, recv
  faults: [{at: 2s, isolate: n1, for: 10s}]
connect times out, with and without a user timeout:
  n1: user_timeout 6, at 3, connect, user_timeout 0, connect
  n2: accept
  faults: [{at: 2s, isolate: n1, for: 200s}]
