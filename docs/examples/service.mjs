import { credentials, loadPackageDefinition, Metadata } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
const [token, from, to, address = '127.0.0.1:8081'] = process.argv.slice(2);
process.on('uncaughtException', ({ message }) => {
  console.error(message);
  process.exit(1);
});
const proto = loadSync('parley/broker/v1/broker.proto', { includeDirs: ['proto'], longs: Number });
const { BrokerService } = loadPackageDefinition(proto).parley.broker.v1;
// Pings detect a vanished host, which does not close its connections.
const keepalive = { 'grpc.keepalive_time_ms': 1000, 'grpc.keepalive_timeout_ms': 3000 };
const broker = new BrokerService(address, credentials.createInsecure(), keepalive);
const metadata = Metadata.fromHttp2Headers({ authorization: `Bearer ${token}` });
const publish = broker.Publish(metadata).on('data', ({ commit, error }) => {
  if (error) throw new Error(error.message);
  console.log('published', commit);
  const conversations = [{ conversationId: commit.conversationId, cursor: { sequence: 0 } }];
  const subscription = broker.Subscribe({ conversations }, metadata);
  subscription.on('data', ({ rows }) => rows && console.log('subscribed', rows.rows.at(-1).body));
});
const body = { message: { text: { body: 'Your order is on its way' } } };
publish.write({ as: from, send: { to, clientMessageId: crypto.randomUUID(), body } });
