"""The protocol `patroni`: the installed Patroni, unmodified, above a model of PostgreSQL.

Patroni's classes change from release to release, whereas what it asks of PostgreSQL and Linux hardly does.
The simulation therefore calls only `patroni.__main__.main`, and replaces what is below it:

- `spec` defines the protocol. `parameters` and `config` declare its settings, and read a patroni.yml.
  `dropped` knows which of its other settings are harmless.
  `quorum_rules` says who may be promoted, from what `eligibility` observes.
- `machine` is a node with Patroni, PostgreSQL and a watchdog, and `daemon` one process of Patroni.
- `postgres` and `streaming` model the server, `sql` stands for psycopg2, and `programs` for pg_ctl and the
  other programs.

Only the first five are imported outside the fork server, so this package can be listed without Patroni.
"""

from leadersim._addons.hosted.patroni.spec import SPEC, is_installed

__all__ = ["SPEC", "is_installed"]
