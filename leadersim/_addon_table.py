"""The places where the core calls an add-on. Each is imported by name, on first use.

Each target has a type that the core defines. Besides these, `leadersim/__init__.py` lists the public names of
the add-ons, and `protocols/registry.py` lists Patroni.
"""

CHECK_COMMAND = "leadersim._addons.check.command:check"
"""The `click.Command` of `leadersim check`."""
LOGS = "leadersim._addons.check.logs:LOGS"
"""The `Logs` with which `leadersim show` explains log messages."""
SERVICE_CAMPAIGN = "leadersim._addons.hosted.fuzz.campaign:ServiceCampaign"
"""The subclass of `FuzzCampaign` that searches a user's service."""
