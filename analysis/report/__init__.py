"""Reports as pages. `page` assembles that of one run or of a sweep, and `incident` words a post-mortem."""
