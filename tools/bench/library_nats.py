"""The yardstick of tools/bench/libraries: nats-py, on the cluster and the stream of tools/bench/peers.

It does the work that Daybook's library does: it encodes and parses JSON, gives each event an id by which a repeated
post is dropped, and waits for each acknowledgement. It connects to the node that leads the stream or the consumer.
"""

import asyncio
import contextlib
import importlib
import json
import uuid
from collections.abc import AsyncGenerator, AsyncIterator
from types import ModuleType
from typing import Any

from limit_servers import event
from measuring import Failure
from peer_servers import System
from yardsticks import SILENCE_SECONDS, Figures, Stopwatch, expect, expect_rows

STREAM: str = "EVENTS"
SUBJECT: str = "events"
# A consumer may be this many events ahead of its acknowledgements: two of the largest pages.
WINDOW: int = 20_000


class NatsClient:
    def __init__(self, system: System) -> None:
        try:
            self.nats: ModuleType = importlib.import_module("nats")
        except ModuleNotFoundError:
            raise Failure(
                "nats-py is missing: tools/setup --peers installs it for .venv/bin/python"
            ) from None
        self.leader_port: int = system.port
        self.first_port: int = system.first_port

    def post(self, ids: list[str], in_bulk: bool) -> Figures:
        return asyncio.run(self._post(ids, in_bulk))

    def read(self, ids: list[str], page: int, pushed: bool) -> Figures:
        return asyncio.run(self._read(ids, page, pushed))

    @contextlib.asynccontextmanager
    async def _connected(self, port: int) -> AsyncIterator[Any]:
        connection = await self.nats.connect(f"nats://127.0.0.1:{port}", allow_reconnect=False)
        try:
            yield connection.jetstream(timeout=SILENCE_SECONDS)
        finally:
            await connection.close()

    async def _post(self, ids: list[str], in_bulk: bool) -> Figures:
        """In bulk, up to 4,000 posts are in flight, which is the client's default."""
        async with self._connected(self.leader_port) as stream:
            publish = stream.publish_async if in_bulk else stream.publish
            watch = Stopwatch()
            receipts = [
                await publish(SUBJECT, json.dumps(event(one)).encode(), headers={"Nats-Msg-Id": one})
                for one in ids
            ]
            if in_bulk:
                await asyncio.wait_for(stream.publish_async_completed(), SILENCE_SECONDS)
                receipts = [future.result() for future in receipts]
            expect("events that NATS recorded", sum(not receipt.duplicate for receipt in receipts), len(ids))
            return watch.figures(len(ids))

    async def _read(self, ids: list[str], page: int, pushed: bool) -> Figures:
        """A durable consumer has the stream's three replicas. One acknowledgement covers a whole page."""
        name = uuid.uuid4().hex
        settings = self.nats.js.api.ConsumerConfig(
            durable_name=name,
            ack_policy=self.nats.js.api.AckPolicy.ALL,
            ack_wait=SILENCE_SECONDS,
            max_ack_pending=WINDOW,
            deliver_subject=f"deliver.{name}" if pushed else None,
        )
        async with self._connected(self.leader_port) as admin:
            consumer = await admin.add_consumer(STREAM, settings)
            async with self._connected(
                self.first_port + int(consumer.cluster.leader.removeprefix("n"))
            ) as stream:
                watch = Stopwatch()
                found: list[str] = []
                async with contextlib.aclosing(
                    (self._pushed if pushed else self._pulled)(stream, name, len(ids), page)
                ) as pages:
                    async for messages in pages:
                        found += [json.loads(message.data)["unique_id"] for message in messages]
                        if len(found) >= len(ids):
                            break
                        await messages[-1].ack_sync(SILENCE_SECONDS)
                figures = watch.figures(len(ids))
            await admin.delete_consumer(STREAM, name)
        expect_rows("NATS", found, ids)
        return figures

    @staticmethod
    async def _pulled(stream: Any, name: str, count: int, page: int) -> AsyncGenerator[list[Any], None]:
        subscription = await stream.pull_subscribe_bind(name, STREAM)
        while count > 0:
            messages = await subscription.fetch(min(page, count), SILENCE_SECONDS)
            count -= len(messages)
            yield messages

    @staticmethod
    async def _pushed(stream: Any, name: str, count: int, page: int) -> AsyncGenerator[list[Any], None]:
        pages: asyncio.Queue[list[Any]] = asyncio.Queue()
        messages: list[Any] = []

        async def take(message: Any) -> None:
            nonlocal messages, count
            messages.append(message)
            count -= 1
            if len(messages) == page or count == 0:
                pages.put_nowait(messages)
                messages = []

        await stream.subscribe(SUBJECT, cb=take, durable=name, stream=STREAM, manual_ack=True)
        while True:
            yield await asyncio.wait_for(pages.get(), SILENCE_SECONDS)
