"""Only n1 can start; a typing error kills the two standbys again and again."""

import time

from leadersim import leading, node, service


def main():
    print("starting")
    if node() != "n1":
        undefined_name
    leading(lambda: True)
    time.sleep(1000)


SPEC = service(main)
