import time

import httpx

from leadersim import leading, node, servers, service


def main():
    httpx.Client().get("http://kubernetes:8080/api/v1/namespaces/default/configmaps/x")
    httpx.get("https://kubernetes:8080/api/v1/namespaces/default/configmaps/x")
    leading(lambda: node() == "n1")
    time.sleep(1000)


SPEC = service(main, {"kubernetes": servers.kubernetes})
