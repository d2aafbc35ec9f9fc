# Written by `make -C validation sockets`. Times are seconds.
kernel: 7.3.0
congestion control: cubic
sysctls: {net.ipv4.tcp_early_retrans: 3, net.ipv4.tcp_fin_timeout: 60, net.ipv4.tcp_orphan_retries: 0, net.ipv4.tcp_retries2: 15,
  net.ipv4.tcp_rto_max_ms: 120000, net.ipv4.tcp_rto_min_us: 200000, net.ipv4.tcp_sack: 1, net.ipv4.tcp_syn_linear_timeouts: 4,
  net.ipv4.tcp_syn_retries: 6, net.ipv4.tcp_thin_linear_timeouts: 0, net.ipv4.tcp_timestamps: 1}
recordings:
  exit in a short partition:
    timeline:
      n1: connect, at 3, send late, exit
      n2: accept, recv, recv
      faults:
      - {at: 2s, isolate: n1, for: 9s}
    observed:
      n1:
      - [1.012, 'connect: ok']
      - [3.004, 'send late: ok']
      n2:
      - [1.02, 'accept: ok']
      - [16.208, 'recv: late']
      - [16.208, 'recv: end of stream']
  exit of the server after its first write, in a partition of 60 s:
    timeline:
      n1: connect, recv
      n2: accept, at 3, send late, exit
      faults:
      - {at: 2s, isolate: n1, for: 60s}
    observed:
      n1:
      - [1.008, 'connect: ok']
      n2:
      - [1.012, 'accept: ok']
      - [3.0, 'send late: ok']
  kill with only a FIN to send:
    timeline:
      n1: connect
      n2: accept, recv
      faults:
      - {at: 2s, isolate: n1, for: 9s}
      - {at: 3s, crash: n1}
    observed:
      n1:
      - [1.01, 'connect: ok']
      n2:
      - [1.013, 'accept: ok']
      - [16.534, 'recv: end of stream']
  kill in a partition of 45 s:
    timeline:
      n1: connect, at 3, send late
      n2: accept, recv, recv
      faults:
      - {at: 2s, isolate: n1, for: 45s}
      - {at: 5s, crash: n1}
    observed:
      n1:
      - [1.006, 'connect: ok']
      - [3.0, 'send late: ok']
      n2:
      - [1.012, 'accept: ok']
      - [56.344, 'recv: late']
      - [56.344, 'recv: end of stream']
  kill in a partition of 60 s:
    timeline:
      n1: connect, at 3, send late
      n2: accept, at 130, send hello, recv, recv, send again
      faults:
      - {at: 2s, isolate: n1, for: 60s}
      - {at: 5s, crash: n1}
    observed:
      n1:
      - [1.004, 'connect: ok']
      - [3.004, 'send late: ok']
      n2:
      - [1.005, 'accept: ok']
      - [130.004, 'send hello: ok']
      - [130.004, 'recv: ECONNRESET']
      - [130.004, 'recv: end of stream']
      - [130.004, 'send again: EPIPE']
  kill after 60 s of a partition:
    timeline:
      n1: connect, at 3, send late
      n2: accept, recv
      faults:
      - {at: 2s, isolate: n1, for: 70s}
      - {at: 62s, crash: n1}
    observed:
      n1:
      - [1.008, 'connect: ok']
      - [3.0, 'send late: ok']
      n2:
      - [1.012, 'accept: ok']
  kill with unread data:
    timeline:
      n1: connect, at 3, send late
      n2: accept, send unread, at 20, send hello, recv
      faults:
      - {at: 2s, isolate: n1, for: 9s}
      - {at: 5s, crash: n1}
    observed:
      n1:
      - [1.001, 'connect: ok']
      - [3.008, 'send late: ok']
      n2:
      - [1.006, 'accept: ok']
      - [1.006, 'send unread: ok']
      - [20.001, 'send hello: ok']
      - [20.002, 'recv: ECONNRESET']
  kill, and data reaches the orphan before it retransmits:
    timeline:
      n1: connect, at 3, send late
      n2: accept, at 12, send hello, recv, recv
      faults:
      - {at: 2s, isolate: n1, for: 9s}
      - {at: 5s, crash: n1}
    observed:
      n1:
      - [1.008, 'connect: ok']
      - [3.0, 'send late: ok']
      n2:
      - [1.014, 'accept: ok']
      - [12.004, 'send hello: ok']
      - [12.004, 'recv: ECONNRESET']
      - [12.004, 'recv: end of stream']
  restart in a partition, and the new write overtakes the old:
    timeline:
      n1: connect, at 3, send old
      n1 restarted: at 12, connect, send new
      n2: accept, accept, recv, close, recv, recv
      faults:
      - {at: 2s, isolate: n1, for: 9s}
      - {at: 5s, crash: n1, for: 2s}
    observed:
      n1:
      - [1.005, 'connect: ok']
      - [3.001, 'send old: ok']
      - [12.004, 'connect: ok']
      - [12.004, 'send new: ok']
      n2:
      - [1.006, 'accept: ok']
      - [12.004, 'accept: ok']
      - [12.004, 'recv: new']
      - [16.432, 'recv: old']
      - [16.432, 'recv: end of stream']
  close in a partition of 60 s:
    timeline:
      n1: connect, at 3, send late, at 5, close
      n2: accept, recv
      faults:
      - {at: 2s, isolate: n1, for: 60s}
    observed:
      n1:
      - [1.003, 'connect: ok']
      - [3.0, 'send late: ok']
      n2:
      - [1.004, 'accept: ok']
  half close in a partition of 120 s:
    timeline:
      n1: connect, at 3, send late, at 5, shutdown, send more, recv, recv
      n2: accept, recv, recv, send reply, close
      faults:
      - {at: 2s, isolate: n1, for: 120s}
    observed:
      n1:
      - [1.003, 'connect: ok']
      - [3.002, 'send late: ok']
      - [5.003, 'send more: EPIPE']
      - [217.631, 'recv: reply']
      - [217.632, 'recv: end of stream']
      n2:
      - [1.004, 'accept: ok']
      - [217.631, 'recv: late']
      - [217.631, 'recv: end of stream']
      - [217.631, 'send reply: ok']
  write to a peer that has closed:
    timeline:
      n1: connect, recv, at 3, send first, at 4, recv, send second
      n2: accept, at 2, close
      faults: []
    observed:
      n1:
      - [1.004, 'connect: ok']
      - [2.004, 'recv: end of stream']
      - [3.003, 'send first: ok']
      - [4.001, 'recv: end of stream']
      - [4.001, 'send second: EPIPE']
      n2:
      - [1.007, 'accept: ok']
  keep-alive to a peer that has closed:
    timeline:
      n1: keepalive 10 2 3, connect, recv, at 55, error, at 90, error, send first
      n2: accept, at 2, close
      faults: []
    observed:
      n1:
      - [1.004, 'connect: ok']
      - [2.012, 'recv: end of stream']
      - [55.004, 'error: none']
      - [90.004, 'error: EPIPE']
      - [90.004, 'send first: EPIPE']
      n2:
      - [1.006, 'accept: ok']
  pause of the sender:
    timeline:
      n1: connect, at 3, send late, recv
      n2: accept, recv, send reply
      faults:
      - {at: 2s, isolate: n1, for: 9s}
      - {at: 4s, pause: n1, for: 20s}
    observed:
      n1:
      - [1.0, 'connect: ok']
      - [3.002, 'send late: ok']
      - [24.0, 'recv: reply']
      n2:
      - [1.006, 'accept: ok']
      - [16.363, 'recv: late']
      - [16.363, 'send reply: ok']
  pause of the receiver:
    timeline:
      n1: keepalive 2 1 2, user_timeout 3, at 3, connect, send request, recv
      n2: accept, recv, send reply
      faults:
      - {at: 2s, pause: n2, for: 20s}
    observed:
      n1:
      - [3.008, 'connect: ok']
      - [3.008, 'send request: ok']
      - [22.011, 'recv: reply']
      n2:
      - [22.007, 'accept: ok']
      - [22.007, 'recv: request']
      - [22.007, 'send reply: ok']
  kill of a paused receiver with unread data:
    timeline:
      n1: connect, at 3, send request, recv, recv, send again, close, at 7, connect
      n2: accept, recv
      faults:
      - {at: 2s, pause: n2, for: 20s}
      - {at: 5s, crash: n2}
    observed:
      n1:
      - [1.004, 'connect: ok']
      - [3.004, 'send request: ok']
      - [5.008, 'recv: ECONNRESET']
      - [5.009, 'recv: end of stream']
      - [5.009, 'send again: EPIPE']
      - [7.004, 'connect: ECONNREFUSED']
      n2:
      - [1.012, 'accept: ok']
  power loss without return, with keep-alive and a user timeout:
    timeline:
      n1: keepalive 5 2 3, user_timeout 20, connect, recv, recv, send again
      n2: accept
      faults:
      - {at: 2s, power_off: n2}
    observed:
      n1:
      - [1.0, 'connect: ok']
      - [22.257, 'recv: ETIMEDOUT']
      - [22.257, 'recv: end of stream']
      - [22.257, 'send again: EPIPE']
      n2:
      - [1.003, 'accept: ok']
  power loss of the receiver, which returns:
    timeline:
      n1: connect, at 3, send request, recv, close, connect
      n2: accept
      n2 restarted: accept
      faults:
      - {at: 2s, power_off: n2, for: 9s}
    observed:
      n1:
      - [1.001, 'connect: ok']
      - [3.0, 'send request: ok']
      - [16.527, 'recv: ECONNRESET']
      - [16.53, 'connect: ok']
      n2:
      - [1.003, 'accept: ok']
      - [16.533, 'accept: ok']
  power loss of a machine with an orphan:
    timeline:
      n1: connect, at 3, send late, exit
      n1 restarted: at 8
      n2: accept, at 20, send hello, recv
      faults:
      - {at: 2s, isolate: n1, for: 9s}
      - {at: 5s, power_off: n1, for: 2s}
    observed:
      n1:
      - [1.006, 'connect: ok']
      - [3.003, 'send late: ok']
      n2:
      - [1.007, 'accept: ok']
      - [20.0, 'send hello: ok']
      - [20.0, 'recv: ECONNRESET']
  keep-alive gives up:
    timeline:
      n1: keepalive 5 2 3, connect, recv
      n2: accept, recv
      faults:
      - at: 2s
        cut: {from: n2, to: n1}
        for: 20s
    observed:
      n1:
      - [1.008, 'connect: ok']
      - [12.16, 'recv: ETIMEDOUT']
      n2:
      - [1.01, 'accept: ok']
      - [12.16, 'recv: ECONNRESET']
  the user timeout expires:
    timeline:
      n1: user_timeout 10, keepalive 3 1 2, connect, at 3, send request, recv, recv, send again
      n2: accept, recv, recv
      faults:
      - at: 2s
        cut: {from: n2, to: n1}
        for: 20s
    observed:
      n1:
      - [1.004, 'connect: ok']
      - [3.0, 'send request: ok']
      - [13.656, 'recv: ETIMEDOUT']
      - [13.656, 'recv: end of stream']
      - [13.656, 'send again: EPIPE']
      n2:
      - [1.006, 'accept: ok']
      - [3.004, 'recv: request']
  a write during back-off waits for an acknowledgement:
    timeline:
      n1: connect, at 3, send first, at 5, send second
      n2: accept, recv, recv
      faults:
      - at: 2s
        cut: {from: n2, to: n1}
        for: 9s
    observed:
      n1:
      - [1.006, 'connect: ok']
      - [3.001, 'send first: ok']
      - [5.003, 'send second: ok']
      n2:
      - [1.012, 'accept: ok']
      - [3.0, 'recv: first']
      - [16.371, 'recv: second']
  a FIN during back-off waits for an acknowledgement:
    timeline:
      n1: connect, at 3, send first, at 5, exit
      n2: accept, recv, recv
      faults:
      - at: 2s
        cut: {from: n2, to: n1}
        for: 9s
    observed:
      n1:
      - [1.003, 'connect: ok']
      - [3.003, 'send first: ok']
      n2:
      - [1.003, 'accept: ok']
      - [3.003, 'recv: first']
      - [16.471, 'recv: end of stream']
  a user timeout shortens the life of an orphan:
    timeline:
      n1: user_timeout 5, connect, at 3, send late, exit
      n2: accept, recv
      faults:
      - {at: 2s, isolate: n1, for: 9s}
    observed:
      n1:
      - [1.008, 'connect: ok']
      - [3.0, 'send late: ok']
      n2:
      - [1.008, 'accept: ok']
  a user timeout prolongs the life of an orphan:
    timeline:
      n1: user_timeout 150, connect, at 3, send late, exit
      n2: accept, recv, recv
      faults:
      - {at: 2s, isolate: n1, for: 60s}
    observed:
      n1:
      - [1.003, 'connect: ok']
      - [3.003, 'send late: ok']
      n2:
      - [1.011, 'accept: ok']
      - [109.875, 'recv: late']
      - [109.875, 'recv: end of stream']
  connect in a short partition:
    timeline:
      n1: at 3, connect, send hello
      n2: accept, recv
      faults:
      - {at: 2s, isolate: n1, for: 10s}
    observed:
      n1:
      - [14.359, 'connect: ok']
      - [14.36, 'send hello: ok']
      n2:
      - [14.359, 'accept: ok']
      - [14.36, 'recv: hello']
  connect times out, with and without a user timeout:
    timeline:
      n1: user_timeout 6, at 3, connect, user_timeout 0, connect
      n2: accept
      faults:
      - {at: 2s, isolate: n1, for: 200s}
    observed:
      n1:
      - [9.04, 'connect: ETIMEDOUT']
      - [143.856, 'connect: ETIMEDOUT']
      n2: []
