"""The cases under one name, so that their tests share one fork server."""

from importlib import import_module

for _name in [
    "background_thread",
    "careful",
    "dying_standbys",
    "exit_in_partition",
    "exiting",
    "failing_task",
    "in_cluster",
    "kazoo_649",
    "late_write",
    "library_writes",
    "long_job",
    "one_or_zero",
    "pod_name",
    "redis_3847",
    "releasing",
    "with_django",
    "with_fastapi",
    "with_httpx",
]:
    globals()[_name] = import_module(f"tests.addons.hosted.cases.{_name}").SPEC
