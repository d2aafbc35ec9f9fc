checksum: 3902295487
releases:
  v3.2.32:
    failed: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]
    with_symptom: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]
  v3.3.0:
    failed: []
    with_symptom: []
lanes:
- faults  a─────────────────────────────────
- '                 b──                  c'
- '        |0s        |5s         |10s        |15s        |20s        |25s'
- n1      ────────────██████████████████×××××××××××××××××××××××××××××××××××××××××
- n2      ───██████×××───────────────────────────────────────────────────────────
- n3      ××××××××××××××××××××××××××××××××××─────────────────────────────────────
- × down   █ leader   ─ follower
- The run then waited 10.0 s for the outage to end, in vain.
- 'a  at 0s for 14s: crash n3'
- 'b  at 4s for 1s: crash n2'
- 'c  at 13s: crash n1'
