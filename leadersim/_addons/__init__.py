"""Tools that are built on the simulator: `check`, hosted services and the bridge to libraries.

The rest of leadersim works without this package, and never imports it. See `leadersim._addon_table`.
"""
