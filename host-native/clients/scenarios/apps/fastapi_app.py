"""A FastAPI application whose requests share one `AsyncClient`."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import norikv
from fastapi import FastAPI
from fastapi.responses import PlainTextResponse

db = norikv.AsyncClient()


@asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    async with db:
        yield


app = FastAPI(lifespan=lifespan)


@app.get("/")
async def greet() -> PlainTextResponse:
    return PlainTextResponse(await db.get("greeting"))


@app.post("/visit")
async def visit() -> int:
    async with db.lock("locks/fastapi"):
        return await db.incr("visits/fastapi")
