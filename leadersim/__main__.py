"""Make `python -m leadersim` equivalent to the `leadersim` command."""

import os
import sys

if __name__ == "__main__":
    # Python puts the working directory first on the path. The command does not import from there, unless
    # that is the checkout which it runs from.
    if not sys.flags.safe_path and sys.path[0] == os.getcwd() != os.path.dirname(os.path.dirname(__file__)):
        del sys.path[0]

    from leadersim._cli import main

    main()
