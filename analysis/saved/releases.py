"""The release that saved a result. It only labels the result, since installations from git share one."""

import re
from functools import cache
from importlib.metadata import PackageNotFoundError, version

_RELEASE = re.compile(r"[\w.+!-]{1,80}", re.ASCII)


@cache
def installed_version() -> str:
    """Return the version of leadersim, or "checkout" if it is not installed."""
    try:
        return version("leadersim")
    except PackageNotFoundError:
        return "checkout"


def read_release(saved: str) -> str:
    """Return the release that a file names, or "" if it is the installed one.

    Raises:
        ValueError: The text is no version number.
    """
    if not _RELEASE.fullmatch(saved):
        raise ValueError("invalid release")
    return "" if saved == installed_version() else saved


def describe_unreadable_format(found: object, readable: range) -> str:
    """Return why a file cannot be read whose format has the number `found`."""
    if type(found) is not int:
        return "damaged: the number of its format is missing"
    if found > readable[-1]:
        return (
            f"saved by a newer leadersim (format {found}); version {installed_version()} reads formats up to "
            f"{readable[-1]}, so upgrade it"
        )
    return f"saved by a leadersim before 7.0 (format {found}), which cannot be read; run the scenario again"
