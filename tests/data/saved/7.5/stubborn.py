"""The example lease with a planted bug: its holder never steps down."""

from dataclasses import replace

from leadersim.examples import lease


class Stubborn(lease.Contender):
    def leads(self):
        return self.token

    def on_expiry(self):
        pass


SPEC = replace(lease.SPEC, roles=(replace(lease.SPEC.roles[0], create=Stubborn), lease.SPEC.roles[1]))
