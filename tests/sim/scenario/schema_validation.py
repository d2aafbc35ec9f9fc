"""Validate the text of a scenario against the JSON Schema, as an editor would."""

from functools import cache
from importlib import import_module
from typing import Any

from leadersim._run.loading import json_schema
from sim.syntax.yaml_document import parse

SCHEMA = json_schema()


def plain(value: Any) -> Any:
    """Return what a JSON Schema validator understands: lists for tuples."""
    if isinstance(value, dict):
        return {key: plain(item) for key, item in value.items()}
    return [plain(item) for item in value] if isinstance(value, tuple) else value


@cache
def validator() -> Any:
    """Return the class that validates; it ships no types, and takes seconds to import."""
    return import_module("jsonschema").Draft202012Validator


def mistakes(text: str) -> list[str]:
    """Return where the schema finds fault with a text."""
    errors = validator()(SCHEMA).iter_errors(plain(parse(text, "x.yaml").values))
    return sorted(".".join(map(str, error.path)) for error in errors)
