"""The subcommands of `leadersim`, one module each."""
