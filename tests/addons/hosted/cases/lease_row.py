"""A model-written lease row in PostgreSQL, with a fencing token."""

import time

import psycopg

from leadersim import leading, node, servers, service

TAKE = """
INSERT INTO lease (name, holder, token, until) VALUES ('job', %(me)s, 1, now() + interval '10 seconds')
ON CONFLICT (name) DO UPDATE
SET holder = %(me)s, until = now() + interval '10 seconds',
    token = lease.token + (lease.holder <> %(me)s)::int
WHERE lease.holder = %(me)s OR lease.until < now()
RETURNING token"""


def main():
    db = psycopg.connect("host=postgres user=app", autocommit=True)
    db.execute(
        "CREATE TABLE IF NOT EXISTS lease (name text PRIMARY KEY, holder text, token bigint, until timestamptz)"
    )
    until = 0.0
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        row = db.execute(TAKE, {"me": node()}).fetchone()
        until = asked + 10 if row else 0.0
        time.sleep(3)


SPEC = service(main, {"postgres": servers.postgres})
