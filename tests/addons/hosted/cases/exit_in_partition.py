"""Holds an advisory lock, and exits when PostgreSQL does not answer."""

import os
import threading
import time

import psycopg2

from leadersim import leading, servers, service


def main():
    db, leads = psycopg2.connect("host=postgres user=app"), False
    db.autocommit = True
    leading(lambda: leads)
    cursor = db.cursor()
    cursor.execute("SELECT pg_advisory_lock(1)")
    leads = True
    while True:
        watchdog = threading.Timer(3, os._exit, [1])  # no answer for 3 s: stop leading, by exiting
        watchdog.start()
        cursor.execute("SELECT 1")
        watchdog.cancel()
        time.sleep(2)


SPEC = service(main, {"postgres": servers.postgres})
