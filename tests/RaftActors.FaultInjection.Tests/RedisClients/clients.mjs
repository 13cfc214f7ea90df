// node clients.mjs standalone|cluster PORT: node-redis and ioredis with their defaults against one of the example servers.
import assert from 'node:assert/strict';
import { createClient, createCluster } from 'redis';
import Redis from 'ioredis';

const [mode, port] = process.argv.slice(2);
const url = `redis://localhost:${port}`;

async function check(name, client) {
  assert.equal(await client.get(`${name}:absent`), null);
  for (let i = 0; i < 20; i++) {
    assert.equal(await client.set(`${name}:${i}`, `雪 ${i}`), 'OK');
    assert.equal(await client.get(`${name}:${i}`), `雪 ${i}`);
  }
  assert.equal(await client.del(`${name}:0`), 1);
  assert.deepEqual(await Promise.all([1, 2, 3].map(() => client.incr(`${name}:count`))), [1, 2, 3]);
  await client.set(`${name}:max`, '9223372036854775807');
  await assert.rejects(client.incr(`${name}:max`), /would overflow/);
  assert.equal(await client.get(`${name}:max`), '9223372036854775807');
  console.log(`${name} works`);
}

const single = await createClient({ url }).connect();
await assert.rejects(single.select(1), /out of range/);
await check('node-redis', mode === 'cluster' ? await createCluster({ rootNodes: [{ url }] }).connect() : single);
await check('ioredis', mode === 'cluster' ? new Redis.Cluster([url]) : new Redis(url));
process.exit(0);
