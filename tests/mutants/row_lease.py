"""Mutants of the protocol `lease`.

Most repeat a defect of the lock server, or a known mistake with Redis locks, in the terms of a database row.
The fuzzer was not tuned on them. `test_row_lease.py` has a scenario in which each one causes an anomaly.
"""

from protocols.lease.base import Contender
from protocols.lease.lease import Claim, Database, DatabaseRowParameters, Extend, RowContender, Surrender
from tests.mutants.patching import SourceMutant

ROW_LEASE = {
    "D01": SourceMutant(
        "lease",
        "The holder measures its lease on the wall clock, which can be set back.",
        RowContender.__init__,
        '"monotonic"',
        '"wall"',
    ),
    "D02": SourceMutant(
        "lease",
        "The holder counts its lease from the reply, and so ignores how long the request took.",
        RowContender._valid_until,
        "start + self",
        "self.clock() + self",
    ),
    "D03": SourceMutant(
        "lease",
        "The holder keeps leading after its lease has expired, until the database refuses a renewal.",
        Contender.hold,
        "self.valid_until = until_ns\n            self._expiry_timer.set(remaining_ns)",
        "pass",
    ),
    "D04": SourceMutant(
        "lease",
        "The lease allows for a slow clock of its holder, but not for a fast clock of the database.",
        vars(DatabaseRowParameters)["validity"].fget,
        "shorten_for_drift(self.ttl, self.rate_bound)",
        "int(self.ttl * (1 - self.rate_bound))",
    ),
    "D05": SourceMutant(
        "lease",
        "A renewal overwrites the lease of any holder.",
        Extend.run,
        "is_same_lease and ",
        "",
    ),
    "D06": SourceMutant(
        "lease",
        "A release frees the lease of any holder.",
        Surrender.run,
        "row.owner == self.owner and row.term == self.term",
        "True",
    ),
    "D07": SourceMutant(
        "lease",
        "A release ignores the term, so a delayed one frees a later lease of the same node.",
        Surrender.run,
        " and row.term == self.term",
        "",
    ),
    "D08": SourceMutant(
        "lease",
        "A claim by the current owner succeeds without extending the lease.",
        Claim.run,
        "now + self.ttl",
        "now + self.ttl if row.is_free(now) else row.expires_at",
    ),
    "D09": SourceMutant(
        "lease",
        "A claim sets no expiry time, so a crash before the first renewal leaves the row taken for ever.",
        Claim.run,
        "now + self.ttl",
        "1 << 62",
    ),
    "D10": SourceMutant(
        "lease",
        "The database saves nothing, and grants the lease again as soon as it has restarted.",
        Database._commit,
        "self.host.save(row)",
        "pass",
    ),
    "D11": SourceMutant(
        "lease",
        "The database saves the row only when its owner or term changes, so a restart forgets the renewals.",
        Database._commit,
        "self.row = row\n        self._is_row_locked = True\n        self.host.save(row)",
        "if (row.owner, row.term) != (self.row.owner, self.row.term):\n"
        "            self.host.save(row)\n"
        "        self.row = row\n"
        "        self._is_row_locked = True",
    ),
    "D12": SourceMutant(
        "lease",
        "The database replies before the commit is durable, as with `synchronous_commit = off`.",
        Database.__init__,
        "self.parameters = parameters",
        "self.parameters = parameters\n        self._connections.overtakes_saves = True",
    ),
}
