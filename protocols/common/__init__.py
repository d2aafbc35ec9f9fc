"""Building blocks that several protocols share, such as TCP, quorums and client sessions."""
