"""The application of the light cluster. Its drivers have their default settings, apart from the timeouts that Redis Cluster needs.

POST /kept/ID sets a key and publishes a message on connections that stay open, and POST /new/ID on new ones.
A durable consumer notes each message in Redis. GET /stream takes three seconds, and GET /long two minutes.
Like ledger.py, it dies at SIGTERM, and answers with 503 in a bad release or while /tmp/unready exists.
`gateway.py stored` prints what the stores have, and `gateway.py members` whom they count.
`create-streams REPLICAS`, `check-streams REPLICAS` and `delete-streams` are for streams that the description does not have.
"""

import asyncio
import logging
import os
import signal
import sys
import time
from functools import partial

import nats
from aiohttp import web
from nats.js.errors import NoStreamResponseError
from redis.asyncio.cluster import ClusterNode, RedisCluster

RELEASE = os.environ["RELEASE"]
SUBJECT = "usage.requests"
# So many that each server gets some, and that a fault which erases one stream in eight is likely to show.
OWN_STREAMS = [f"OWN{number}" for number in range(8)]


def connect_redis():
    addresses = [address.split(":") for address in os.environ["REDIS_ADDRS"].split(",")]
    nodes = [ClusterNode(host, int(port)) for host, port in addresses]
    return RedisCluster(startup_nodes=nodes, password=os.environ["REDIS_PASSWORD"], socket_timeout=10, socket_connect_timeout=2)


async def connect_nats():
    return await nats.connect(os.environ["NATS_URL"].split(","))


async def write(redis, bus, key):
    """Repeats a publish once, as docs/nats.md advises: one fails if it meets a change of the stream's leader."""
    await redis.set(f"key:{key}", RELEASE)
    publish = partial(bus.jetstream().publish, SUBJECT, key.encode(), headers={"Nats-Msg-Id": key})
    try:
        await publish()
    except (NoStreamResponseError, TimeoutError):
        logging.exception("a publish is repeated")
        await asyncio.sleep(1)
        await publish()


async def consume(redis, bus):
    subscription = None
    while True:
        try:
            subscription = subscription or await bus.jetstream().pull_subscribe(SUBJECT, "billing")
            for message in await subscription.fetch():
                await redis.set(b"delivery:" + message.data, RELEASE)
                await message.ack()
        except TimeoutError:
            pass
        except Exception:
            logging.exception("the consumer tries again")
            await asyncio.sleep(1)


async def stream(request, seconds):
    response = web.StreamResponse(headers={"Content-Type": "text/event-stream"})
    await response.prepare(request)
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        await asyncio.sleep(1)
        await response.write(b"data: tick\n\n")
    return response


async def serve(redis, bus):
    async def answer(request):
        kind, _, key = request.path[1:].partition("/")
        if RELEASE.startswith("bad") or os.path.exists("/tmp/unready"):
            return web.Response(status=503, text=f"release {RELEASE} is not ready")
        if kind in ("stream", "long"):
            return await stream(request, 120 if kind == "long" else 3)
        try:
            if kind == "kept":
                await write(redis, bus, key)
            elif kind == "new":
                async with connect_redis() as new_redis, await connect_nats() as new_bus:
                    await write(new_redis, new_bus, key)
        except Exception as error:
            logging.exception("a write failed")
            return web.Response(status=500, text=f"{type(error).__name__}: {error}")
        return web.Response(text=RELEASE)

    print(f"release {RELEASE} starts")
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    await asyncio.get_running_loop().create_server(web.Server(answer), "0.0.0.0", int(os.environ["PORT"]))
    await consume(redis, bus)


async def stored(redis, bus):
    async for key in redis.scan_iter(count=5000):
        print(key.decode())
    count = (await bus.jetstream().stream_info("USAGE")).state.messages
    subscription = await bus.jetstream().subscribe(SUBJECT, ordered_consumer=True)
    for _ in range(count):
        print("message:" + (await subscription.next_msg(timeout=30)).data.decode())


async def members(redis, bus):
    for address, node in (await redis.cluster_nodes()).items():
        host, port = address.split(":")
        is_up = node["connected"] and "fail" not in node["flags"]
        print(f"redis-{int(port) - 7000} at {host}\t{'up' if is_up else node['flags']}")
    cluster = (await bus.jetstream().stream_info("USAGE")).cluster
    print(f"{cluster.leader}\tup")
    for replica in cluster.replicas:
        print(f"{replica.name}\t{'up' if replica.current else 'behind'}")


async def create_streams(_, bus, replicas):
    """Each gets five messages, of which a durable consumer acknowledges two."""
    jetstream = bus.jetstream(timeout=20)
    for name in OWN_STREAMS:
        await jetstream.add_stream(name=name, subjects=[name], num_replicas=int(replicas), max_bytes=2**20)
        for _ in range(5):
            await jetstream.publish(name, b"x")
        worker = await jetstream.pull_subscribe(name, "worker", name)
        for message in await worker.fetch(2):
            await message.ack_sync(timeout=20)


async def check_streams(_, bus, replicas):
    for name in OWN_STREAMS:
        stream = await bus.jetstream().stream_info(name)
        worker = await bus.jetstream().consumer_info(name, "worker")
        found = (1 + len(stream.cluster.replicas or []), stream.state.messages, worker.num_pending)
        assert found == (int(replicas), 5, 3), f"{name} has these replicas, messages and pending ones: {found}"


async def delete_streams(_, bus):
    for name in OWN_STREAMS:
        await bus.jetstream(timeout=20).delete_stream(name)


async def main(command="serve", *arguments):
    commands = [serve, stored, members, create_streams, check_streams, delete_streams]
    function = {one.__name__: one for one in commands}[command.replace("-", "_")]
    async with connect_redis() as redis, await connect_nats() as bus:
        await function(redis, bus, *arguments)


asyncio.run(main(*sys.argv[1:]))
