import time
import warnings

import httpx
import urllib3

from leadersim import leading, node, servers, service


def main():
    httpx.Client().get("http://kubernetes:8080/api/v1/namespaces/default/configmaps/x")
    httpx.get("https://kubernetes:8080/api/v1/namespaces/default/configmaps/x")
    warnings.simplefilter("error", urllib3.exceptions.SystemTimeWarning)
    urllib3.request("GET", "https://kubernetes:8080/api/v1/namespaces/default/configmaps/x")
    leading(lambda: node() == "n1")
    time.sleep(1000)


SPEC = service(main, {"kubernetes": servers.kubernetes})
