import asyncio
import time
from contextlib import asynccontextmanager

import uvicorn
from fastapi import FastAPI
from redis.asyncio import Redis

from leadersim import leading, servers, service

state = {"until": 0.0}


async def campaign():
    lock = Redis(host="redis", socket_timeout=2).lock("leader", timeout=10)
    while True:
        asked = time.monotonic()
        try:
            got = await (lock.reacquire() if state["until"] else lock.acquire(blocking=False))
        except Exception:
            got = False
        state["until"] = asked + 10 if got else 0.0
        await asyncio.sleep(3)


@asynccontextmanager
async def lifespan(app):
    task = asyncio.create_task(campaign())
    yield
    task.cancel()


app = FastAPI(lifespan=lifespan)


def main():
    leading(until=lambda: state["until"])
    uvicorn.run(app, host="127.0.0.1", port=8000)


SPEC = service(main, {"redis": servers.redis})
