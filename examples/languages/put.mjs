import crypto from "node:crypto";
import grpc from "@grpc/grpc-js";
import loader from "@grpc/proto-loader";

const { KeyValue } = grpc.loadPackageDefinition(loader.loadSync("driftless.proto", { longs: Number, defaults: true, keepCase: true })).driftless.v1;
const servers = process.argv.slice(2).map((address) => new KeyValue(address, grpc.credentials.createInsecure()));
const leader = grpc.Metadata.fromHttp2Headers({ "driftless-for": "leader" });
async function call(method, request, n = 0) {
  const [error, answer] = await new Promise((done) => servers[n % servers.length][method](request, leader, { deadline: Date.now() + 3000 }, (...result) => done(result)));
  if (!error) return answer;
  if (!["UNAVAILABLE", "UNKNOWN", "DEADLINE_EXCEEDED"].includes(grpc.status[error.code])) throw error;
  return new Promise((done) => setTimeout(done, 50)).then(() => call(method, request, n + 1));
}

const session = { id: (await call("OpenSession", {})).id, sequence: crypto.randomInt(1e14) };
for (let i = 0; i < 100; i++) {
  session.sequence += crypto.randomInt(1, 1e7);
  console.log((await call("Put", { key: "name", value: Buffer.from("Ada"), session })).revision);
}
