// The driver of npm's etcd3. ../drivers.py describes the arguments, the input and the output.

import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { handleWhen, retry } from "cockatiel";
import { Etcd3 } from "etcd3";

const unapplied = /no connection (available|established)|stream refused/i;
const safe = { global: retry(handleWhen((error) => unapplied.test(error.message)), { maxAttempts: 3 }) };
const client = new Etcd3({ hosts: process.argv[2].split(","), faultHandling: process.argv[3] === "safe" ? safe : {} });

const calls = {
  put: (key, deadline) => client.put(key).value("v").options({ deadline }).exec(),
  get: (_, deadline) => client.get("fixed").options({ deadline }).exec(),
  async renew(_, deadline) {
    const stream = await client.leaseClient.leaseKeepAlive({ deadline });
    stream.on("error", () => undefined);
    stream.write({ ID: "1" });
    await once(stream, "data").finally(() => stream.end());
  },
  async watch() {
    const watcher = client.watch().key("fixed").startRevision("1").watcher();
    await once(watcher, "put");
    watcher.cancel().catch(() => undefined);
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [operation, key] = line.split(" ");
  Promise.race([calls[operation](key, Date.now() + 5000).then(() => "ok"), setTimeout(5000, "timed out")])
    .catch((error) => JSON.stringify(error.message))
    .then((result) => console.log(key, result));
}
process.exit();
