"""The network: directed links, each with its own behaviour, and the cuts between them.

`link` says where a message is delayed, dropped and delivered.
"""
