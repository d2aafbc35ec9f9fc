"""The textbook election algorithms, bully and ring, which assume bounded message delay and have no log.

README.md maps each rule to its source, function and test.
"""
