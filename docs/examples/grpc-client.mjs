import { credentials, loadPackageDefinition, Metadata } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
const [username, to, address = '127.0.0.1:8080'] = process.argv.slice(2);
process.on('uncaughtException', ({ message }) => {
  console.error(message);
  process.exit(1);
});
const files = ['parley/client/v1/users.proto', 'parley/client/v1/session.proto'];
const proto = loadSync(files, { includeDirs: ['proto'], longs: Number });
const { AuthService, SessionService } = loadPackageDefinition(proto).parley.client.v1;
const channel = credentials.createInsecure(); // with TLS: createSsl()
const account = { username, password: 'correct horse' };
new AuthService(address, channel).SignUp(account, (error, signedUp) => {
  if (error) throw error;
  const { accessToken, userId } = signedUp.tokens;
  const metadata = Metadata.fromHttp2Headers({ authorization: `Bearer ${accessToken}` });
  const live = new SessionService(address, channel).Connect(metadata);
  const body = { message: { text: { body: `Hello from ${username}` } } };
  live.on('data', ({ ready, commit, rows, ping, error: rejection }) => {
    if (rejection) throw new Error(rejection.message);
    if (ready) console.log(`${username} is ${userId}`);
    if (ready && to) live.write({ id: 2, send: { to, body } });
    if (commit) console.log(`sent with sequence ${commit.sequence}`);
    for (const item of rows?.items ?? [])
      for (const row of item.rows) if (row.body) console.log('new:', row.body.message.text.body);
    if (ping) live.write({ pong: {} });
  });
  live.write({ id: 1, hello: {} });
});
