checksum: 1821053336
releases:
  v3.3.13:
    failed: [4, 11, 12, 13, 16, 23, 27]
    with_symptom: [4, 11, 12, 13, 16, 23, 27]
  v3.3.15:
    failed: []
    with_symptom: []
lanes:
- faults                     a b
- '        |0s    |2s     |4s     |6s     |8s     |10s    |12s    |14s    |16s'
- n1      ──────███████████████××××××××××××××××××××××××××××××××××××××××××××××××××
- n2      ───────────────────────────────────────────────────────────────────────
- n3      ───────────────────────────────────────────────────────────────────────
- × down   █ leader   ─ follower
- The run then waited 10.0 s for a leader, in vain.
- 'a  at 5s: partition n1 | n2'
- 'b  at 5.5s: crash n1'
