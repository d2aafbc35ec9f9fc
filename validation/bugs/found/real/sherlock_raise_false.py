"""The holder stalls in the middle of a renewal, and another contender takes the expired Lease."""

import time
from typing import Any
from unittest.mock import patch

from kubernetes.client import ApiClient, Configuration, CoordinationV1Api
from sherlock import KubernetesLock
from urllib3 import disable_warnings

from validation.bugs.found.real.proxy import HOST


def shows_bug(port: int) -> bool:
    configuration = Configuration(host=f"https://{HOST}:{port}")
    configuration.verify_ssl = False  # the server has signed its own certificate
    disable_warnings()
    client = ApiClient(configuration, "Authorization", "Bearer token")
    stalling, api = CoordinationV1Api(client), CoordinationV1Api(client)
    first, second = (KubernetesLock("job", "default", client=each, expire=2) for each in (stalling, api))

    def replace_late(**arguments: Any) -> Any:
        time.sleep(3)
        assert second.acquire(blocking=False)
        return api.replace_namespaced_lease(**arguments)

    assert first.acquire(blocking=False)
    with patch.object(stalling, "replace_namespaced_lease", replace_late):
        try:
            print(f"renew returned {first.renew()}")
        except TypeError as error:
            print(f"renew raised {error!r}")
            return True
    return False
