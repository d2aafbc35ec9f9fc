"""The places where the core calls an add-on. Each is imported by name, on first use."""

CHECK_COMMAND = "leadersim._addons.check.command"
