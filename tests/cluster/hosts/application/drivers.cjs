// Connects with the Node.js drivers in the arguments and the variables of an application, then with a name that no certificate has.
// Four clients share each driver, and every answer has to be that of its own query.
const assert = require("node:assert/strict");
const { readFileSync } = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");

const ENCRYPTED = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";

// Each client has a statement of its own, so that one which runs with another's arguments shows.
const statement = (client) => `SELECT '${client}' || $1::text AS answer`;

async function concurrently(echo) {
  const ask = async (client) => {
    for (let number = 0; number < 250; number++) assert.equal(await echo(client, `query ${number}`), `${client}query ${number}`);
  };
  await Promise.all([0, 1, 2, 3].map((number) => ask(`client ${number}, `)));
}

async function pg({ Pool }, url) {
  const pool = new Pool({ connectionString: url });
  assert.equal((await pool.query(ENCRYPTED)).rows[0].ssl, true);
  await concurrently(async (client, query) => (await pool.query(statement(client), [query])).rows[0].answer);
  await pool.end();
}

async function postgres(connect, url) {
  const sql = connect(url);
  assert.equal((await sql.unsafe(ENCRYPTED))[0].ssl, true);
  await concurrently(async (client, query) => (await sql.unsafe(statement(client), [query]))[0].answer);
  await sql.end();
}

async function ioredis(Redis, url) {
  const client = new Redis(url, { tls: { ca: readFileSync(process.env.REDIS_CA_FILE) }, retryStrategy: null });
  await new Promise((resolve, reject) => client.on("ready", resolve).on("error", reject));
  await client.set("drivers", "node", "EX", 60);
  assert.equal(await client.get("drivers"), "node");
  await concurrently((own, query) => client.echo(own + query));
  await client.quit();
}

// Each server by its name, and from there the others by the addresses that it advertises.
async function nats({ connect }, urls) {
  const servers = urls.split(",").map((url) => new URL(url));
  for (const { host, username: user, password: pass } of servers) {
    const client = await connect({ servers: host, user, pass, tls: { caFile: process.env.NATS_CA_FILE }, reconnectTimeWait: 50 });
    while ((client.info.connect_urls ?? []).length < servers.length) await sleep(100);
    const reached = new Set([client.info.server_name]);
    await client.reconnect();
    for await (const { type } of client.status()) {
      if (type !== "reconnect") continue;
      if (reached.add(client.info.server_name).size === servers.length) break;
      await client.reconnect();
    }
    client.subscribe("drivers.node", { callback: (_, request) => request.respond(request.data) });
    await concurrently(async (own, query) => (await client.request("drivers.node", Buffer.from(own + query), { timeout: 20_000 })).string());
    await client.close();
  }
}

const DRIVERS = {
  pg: [pg, "DATABASE_URL"],
  postgres: [postgres, "DATABASE_URL"],
  ioredis: [ioredis, "REDIS_URL"],
  nats: [nats, "NATS_URL"],
  "@nats-io/transport-node": [nats, "NATS_URL"],
};

async function main() {
  for (const driver of process.argv.slice(2)) {
    const [connect, variable] = DRIVERS[driver];
    const limit = setTimeout(() => assert.fail(`${driver} has not finished within three minutes`), 180_000);
    const url = process.env[variable];
    await connect(require(driver), url);
    await assert.rejects(connect(require(driver), url.replaceAll("@", "@wrong-")), /Host: wrong-\S+ is not in the cert's altnames/);
    clearTimeout(limit);
    console.log(`${driver} gets 1000 of 1000 answers right, and refuses a wrong name`);
  }
  // A refused driver may keep its socket.
  process.exit(0);
}

main();
