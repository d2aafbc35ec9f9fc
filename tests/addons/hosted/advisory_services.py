"""Services with an advisory lock. Two of them take an error for the lock."""

import threading
import time
from contextlib import suppress

import psycopg

from leadersim import leading, servers, service


def connect():
    return psycopg.connect("host=db user=app dbname=app", autocommit=True)


def watch(connection, lost):
    try:
        while True:
            connection.execute("SELECT 1")
            time.sleep(1)
    except psycopg.Error:
        lost.set()


def watching():
    works = False
    leading(lambda: works)
    while True:
        try:
            with connect() as connection, connect() as data:
                connection.execute("SELECT pg_advisory_lock(1)")
                lost = threading.Event()
                threading.Thread(target=watch, args=(connection, lost), daemon=True).start()
                data.execute("SELECT now()")  # stands for reading the checkpoint of the work
                while not lost.is_set():
                    works = True
                    time.sleep(0.5)  # one piece of work
        except psycopg.Error:
            pass
        works = False
        time.sleep(1)


def lead_despite_error(take_lock):
    works = False
    leading(lambda: works)
    with connect() as connection:
        with suppress(psycopg.Error):
            take_lock(connection)
        works = True
        time.sleep(3600)


def waiting():
    lead_despite_error(lambda connection: connection.execute("SELECT pg_advisory_lock(1)"))


def poll(connection):
    while connection.execute("SELECT pg_try_advisory_lock(1)").fetchone() != (True,):
        time.sleep(0.5)


def polling():
    lead_despite_error(poll)


def taking_turns():
    works = False
    leading(lambda: works)
    while True:
        with connect() as connection:
            connection.execute("SELECT pg_advisory_lock(1)")
            works = True
            time.sleep(1)
            works = False


TAKING_TURNS = service(taking_turns, {"db": servers.postgres})
WATCHING = service(watching, {"db": servers.postgres})
WAITING = service(waiting, {"db": servers.postgres})
POLLING = service(polling, {"db": servers.postgres})
