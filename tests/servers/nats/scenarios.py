"""scenarios.py NAME: runs a scenario with the deployments in arguments.json."""

import asyncio
import contextlib
import json
import sys
from pathlib import Path

from nats.js.api import StreamSource
from nats.js.errors import APIError, KeyNotFoundError
from servers import Servers, eventually, files_of, prepare

MIB = 2**20


async def use(servers):
    """Uses the described streams and the bucket, and leaves 24 messages in them."""
    js = await servers.jetstream()
    await js.publish("größe.it's.a\\\"<&.$(id)", b"odd")
    sessions = await js.key_value("sessions")
    for value in b"1234":
        await sessions.put("ada", bytes([value]))
    assert [entry.value for entry in await sessions.history("ada")] == [b"2", b"3", b"4"]

    await js.add_consumer("JOBS", durable_name="idle")
    taken = 0
    for _ in range(30):
        try:
            await js.publish("jobs.new", bytes(100_000))
            taken += 1
        except APIError as error:
            assert "maximum bytes" in error.description
    state = (await js.stream_info("JOBS")).state
    assert (taken, state.messages, state.first_seq) == (20, 20, 1), (taken, state)
    return js


async def standalone(deployment):
    servers = Servers(deployment)
    assert servers.inline("probe.sh", "ORDERS") == (1, "stream ORDERS: stream not found")
    assert servers.task().count(": created") == 4
    assert servers.task().count(": unchanged") == 4
    await use(servers)
    assert servers.inline("probe.sh", "ORDERS", "KV_sessions") == (0, "")
    assert servers.inline("summary.sh", "10.0.1.11:8222", "nats-1", "standalone") == (0, "standalone")
    assert servers.compare() == ""
    assert (servers.backups("copy"), servers.backups("try")) == (24, 24)
    if servers.has_tls:
        servers.ok("sh", "/etc/nats/tls.sh", "yes")


def relaid(node):
    """The same answer with its keys in reverse, and a new field that has familiar names inside."""
    if isinstance(node, dict):
        decoy = {"leader": "x", "current": False, "error": {"name": '"}\\'}, "max_bytes": 1}
        return {"added": decoy} | {key: relaid(node[key]) for key in reversed(node)}
    return [relaid(item) for item in node] if isinstance(node, list) else node


async def cluster(deployment):
    servers = Servers(deployment)
    js = await servers.jetstream()
    # As 0.5.0 created it.
    await js.add_stream(name="JOBS", subjects=["jobs.>"], retention="interest", discard="old", num_replicas=3, max_bytes=2 * MIB)
    await js.add_stream(name="OWN", subjects=["own"], num_replicas=3)
    await js.create_key_value(bucket="cache")
    await (await js.create_key_value(bucket="sessions")).put("early", b"kept")
    servers.task()
    eventually(servers.failing_gates, [])
    js = await use(servers)
    assert (await (await js.key_value("sessions")).get("early")).value == b"kept"
    await js.create_key_value(bucket="cache")
    drift = servers.compare()
    assert drift.startswith("bucket cache has 1 of the 3 replicas") and not {"\t", "\n"} & set(drift), drift
    roles = [servers.inline("summary.sh", f"10.0.1.1{n}:8222", f"nats-{n}", "none")[1] for n in "123"]
    assert sorted(roles) == ["follower", "follower", "meta leader"]
    assert servers.run("sh", "/etc/nats/check.sh", "servers", "5") == (1, "3 servers instead of 5")

    ask = Path("nats-1/etc/nats/ask.sh")
    for call in ("LIST", "NAMES", "INFO.ORDERS"):
        answer = json.loads(servers.ok("sh", "/etc/nats/ask.sh", "app", f"$JS.API.STREAM.{call}"))
        ask.with_name(f"$JS.API.STREAM.{call}").write_text(json.dumps(relaid(answer), indent="\t", ensure_ascii=False))
    ask.write_text('cat "/etc/nats/$2"')
    assert (servers.compare(), servers.failing_gates(), servers.inline("probe.sh", "ORDERS")) == (drift, [], (0, ""))
    ask.write_text(servers.files("nats-1")["ask.sh"])

    await js.delete_key_value("cache")
    servers.stop("nats-3")
    eventually(lambda: "stream OWN: nats-3 is" in servers.run("sh", "/etc/nats/check.sh", "replicas")[1], True)
    servers.start("nats-3")
    eventually(servers.failing_gates, [])
    servers.ok("sh", "-c", "echo new | sh /etc/nats/route.sh")
    ask.with_name("check.sh").unlink()  # as with the files of 0.5.0
    eventually(servers.failing_gates, [])
    servers.stop("nats-2", "nats-3")
    eventually(lambda: servers.inline("probe.sh", "ORDERS")[0], 1)
    # A leader answers for some seconds, until it notices that its quorum is gone.
    eventually(lambda: servers.run(*deployment["compare"])[0], 1)
    status, said = servers.run(*deployment["compare"])
    assert status == 1 and said.startswith("some streams are unavailable"), said


async def adoption(deployment):
    servers = Servers(deployment)
    js = await servers.jetstream()
    own = {"max_msgs_per_subject": 5, "allow_rollup_hdrs": True, "max_age": 3600, "description": 'it\'s "ö" \\u003e\n\\'}
    before = (await js.add_stream(name="ORDERS", subjects=["orders.>"], **own)).config
    await js.publish("orders.new", b"kept")
    await js.add_stream(name="NAMED", subjects=["other"], max_age=3600)
    await js.add_stream(name="BIG", subjects=["big.>"])
    for _ in range(3):
        await js.publish("big.a", bytes(MIB // 2))

    async def check_nothing_is_lost():
        after = await js.stream_info("ORDERS")
        assert after.config.evolve(subjects=before.subjects, max_bytes=-1, max_age=3600) == before, after
        assert (after.config.max_bytes, len(after.config.subjects), after.state.messages) == (2 * MIB, 2, 1)
        assert not after.config.max_age
        assert (await js.stream_info("BIG")).state.messages == 3
        assert (await js.stream_info("NAMED")).config.subjects == ["other"]

    for fix in {line.partition("\t")[2] for line in servers.compare().splitlines()}:
        servers.ok("sh", "-c", fix)
    assert {line.split()[1] for line in servers.compare().splitlines()} == {"BIG", "NAMED"}
    await check_nothing_is_lost()

    await js.update_stream(before)
    status, said = servers.run("sh", "/etc/task/streams.sh")
    assert status == 1 and "BIG: refused: it holds" in said and 'NAMED: refused: it captures ["other"]' in said, said
    await check_nothing_is_lost()

    await js.purge_stream("BIG")
    await js.update_stream(name="NAMED", subjects=["named.>"], max_age=3600)
    servers.task()
    assert not (await js.stream_info("NAMED")).config.max_age
    # An application may go on creating what is described, with the same values.
    await js.add_stream(name="BIG", subjects=["big.>"], max_bytes=MIB)
    await js.create_key_value(bucket="locks", max_bytes=1024 * MIB)

    # The described streams are then on the second page of the list.
    for number in range(260):
        await js.add_stream(name=f"A{number}", storage="memory")
    assert servers.compare() == ""


async def shrinking(one, three):
    servers = Servers(three)
    servers.task()
    js = await use(servers)
    await js.update_stream((await js.stream_info("ORDERS")).config, max_msgs_per_subject=7)
    await js.add_stream(name="OWN", subjects=["own"])
    await js.publish("own", b"kept")
    assert servers.backups("copy") == 25
    # What `rollout` does.
    servers.stop()
    servers = Servers(one)
    servers.task()
    js = await servers.jetstream()
    assert not any(info.state.messages for info in await js.streams_info())
    assert list(Path("nats-1/data").glob("jetstream-*/APP/streams/ORDERS"))
    # What `restore` does.
    servers.stop(erase=True)
    servers = Servers(one)
    servers.task()
    assert servers.backups("restore") == 25
    eventually(servers.failing_gates, [])
    js = await servers.jetstream()
    orders = (await js.stream_info("ORDERS")).config
    assert (orders.num_replicas, orders.max_msgs_per_subject) == (1, 7)
    assert (await (await js.key_value("sessions")).get("ada")).value == b"4"
    assert (await js.consumer_info("JOBS", "idle")).num_pending == 20
    assert servers.compare() == ""


async def own_writes(deployment):
    servers = Servers(deployment)
    js = await servers.jetstream()
    # As 0.7.0 created it.
    await js.create_key_value(bucket="sessions", replicas=3, direct=True)
    servers.task()
    assert not (await js.stream_info("KV_sessions")).config.allow_direct
    sessions = await js.key_value("sessions")
    for number in range(200):
        await sessions.put(f"key{number}", b"ada")
        assert (await sessions.get(f"key{number}")).value == b"ada"
        await sessions.delete(f"key{number}")
        with contextlib.suppress(KeyNotFoundError):
            raise AssertionError(await sessions.get(f"key{number}"))


async def defaults(deployment, history, full):
    """A default neither deletes messages nor stops publishers. The other deployments follow the advice of the refusals."""
    servers = Servers(deployment)
    js = await servers.jetstream()
    # As 0.7.0 left them.
    await js.add_stream(name="ORDERS", subjects=["orders.>"], max_bytes=1024 * MIB, discard="old")
    sessions = await js.create_key_value(bucket="sessions", history=5)
    for value in (b"1", b"2"):
        await sessions.put("ada", value)

    async def fill():
        for _ in range(30):
            await js.publish("orders.new", bytes(100_000))

    def task(deployment):
        # 2 MiB stand in for the default size.
        script = files_of(deployment, "nats-streams")["streams.sh"]
        Path("nats-1/etc/task/streams.sh").write_text(script.replace(str(1024 * MIB), str(2 * MIB)))
        return servers.run("sh", "/etc/task/streams.sh")

    await js.update_stream(name="ORDERS", subjects=["orders.>"], max_bytes=2 * MIB, discard="old")
    await fill()
    status, said = task(deployment)
    assert status == 1 and "ORDERS: refused: it is nearly full" in said and "write `.history(5)` to keep them" in said, said
    assert task(history)[0] == 1 and task(full)[0] == 0
    assert len(await sessions.history("ada")) == 2
    await fill()

    await js.purge_stream("ORDERS")
    assert task(history)[0] == 0
    try:
        await fill()
    except APIError as error:
        assert "maximum bytes" in error.description
    assert (await js.stream_info("ORDERS")).state.messages == 20
    assert (await js.stream_info("ORDERS")).state.last_seq == 60 + 20


async def in_turn(*deployments):
    """After each description, the streams are the same as on a server that has never had another."""
    servers = Servers(deployments[0])
    js = await servers.jetstream()

    async def configs():
        return {info.config.name: info.config for info in await js.streams_info()}

    for deployment in deployments:
        Path("nats-1/etc/task/streams.sh").write_text(files_of(deployment, "nats-streams")["streams.sh"])
        servers.task()
        changed = await configs()
        assert servers.run(*deployment["compare"]) == (0, "")
        for name in changed:
            await js.delete_stream(name)
        servers.task()
        assert changed == await configs(), (changed, await configs())


async def subjects(deployment, verdicts):
    js = await Servers(deployment).jetstream()
    # The server removes the folders of its last stream in the background, and a new stream may lose them.
    await js.add_stream(name="KEPT", sources=[StreamSource(name="NONE")])
    for number, (subject, is_valid) in enumerate(verdicts.items()):
        try:
            await js.add_stream(name=f"S{number}", subjects=[subject])
        except APIError as error:
            assert not is_valid, (subject, error)
        else:
            assert is_valid, subject
            await js.delete_stream(f"S{number}")


prepare()
asyncio.run(globals()[sys.argv[1]](*json.loads(Path("arguments.json").read_text())))
