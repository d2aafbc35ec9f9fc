"""Modules that the programs of the tests import lazily."""
