"""The fixtures that the tests of several commands use."""

from tests.support.quick_explain import few_reruns, hasty  # noqa: F401
