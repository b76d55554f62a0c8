// Writes a key 100 times over gRPC, and prints each revision. See README.md.
import { randomInt } from "node:crypto";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import grpc from "@grpc/grpc-js";
import loader from "@grpc/proto-loader";

const ATTEMPTS = 20;
const RETRYABLE = [grpc.status.UNAVAILABLE, grpc.status.UNKNOWN, grpc.status.DEADLINE_EXCEEDED];

const addresses = process.argv.slice(2);
if (addresses.length === 0) throw new Error("usage: node put.mjs HOST:PORT...");
const identity = readFileSync("client.pem"); // The file holds both the private key and the certificate.
const tls = grpc.credentials.createSsl(readFileSync("ca.pem"), identity, identity);
const definition = loader.loadSync("driftless.proto", { longs: String, defaults: true, keepCase: true });
const { KeyValue } = grpc.loadPackageDefinition(definition).driftless.v1;
const servers = addresses.map((address) => new KeyValue(address, tls));
const toLeader = grpc.Metadata.fromHttp2Headers({ "driftless-for": "leader" });
let current = 0;

/**
 * Sends a request, and retries it on the next server if the current server is unavailable.
 * @param {string} method
 * @param {object} request
 * @returns {Promise<any>} the response
 */
async function call(method, request) {
  for (let attempt = 1; ; attempt++) {
    const [error, response] = await new Promise((resolve) => {
      servers[current][method](request, toLeader, { deadline: Date.now() + 3000 }, (...result) => resolve(result));
    });
    if (!error) return response;
    if (!RETRYABLE.includes(error.code) || attempt === ATTEMPTS) throw error;
    console.error(`${addresses[current]}: ${error.message}; trying the next server`);
    current = (current + 1) % servers.length;
    await sleep(50 * attempt);
  }
}

const session = { id: (await call("OpenSession", {})).id, sequence: randomInt(1e14) };
for (let i = 0; i < 100; i++) {
  session.sequence += randomInt(1, 1e7);
  console.log((await call("Put", { key: "shop/name", value: Buffer.from("Ada"), session })).revision);
}
