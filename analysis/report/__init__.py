"""Reports as pages. `incident` words that of one run, and `page` assembles it or that of a sweep."""
