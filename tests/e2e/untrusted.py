"""What a stranger's folder holds: a scenario, and modules with the names of those that leadersim imports."""

SCENARIO = """\
warm_up: 0s
name: theirs
duration: 2s
protocol: {name: raft, nodes: 3}
faults: [{at: 1s, crash: leader}]
"""


# What a new interpreter imports first, what leadersim needs, and what libraries try although it is missing.
SHADOWED = (
    "multiprocessing",
    "linecache",
    "signal",
    "yaml",
    "numpy",
    "leadersim",
    "org",
    "cython",
    "numexpr",
)
