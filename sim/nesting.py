"""Looks into nested values, such as those of a scenario file."""

from collections.abc import Iterator, Mapping


def leaves(value: object) -> Iterator[object]:
    """Yield everything inside nested mappings, lists and tuples."""
    if isinstance(value, Mapping | list | tuple):
        for part in value.values() if isinstance(value, Mapping) else value:
            yield from leaves(part)
    else:
        yield value
