"""The discrete-event engine: virtual time, clocks, disks, nodes, the network, and the trace recorder."""
