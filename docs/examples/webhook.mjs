import { createHmac, timingSafeEqual } from 'node:crypto';
import { createServer } from 'node:http';
const [secret = '', port = '9000'] = process.argv.slice(2);
const key = Buffer.from(secret.replace('whsec_', ''), 'base64');
const seen = new Set(); // events may be delivered twice: store the IDs together with your results
function isSigned(headers, body) {
  const { 'webhook-id': id, 'webhook-timestamp': time, 'webhook-signature': signatures } = headers;
  const mac = createHmac('sha256', key).update(`${id}.${time}.${body}`).digest('base64');
  const own = Buffer.from(`v1,${mac}`);
  const isFresh = Math.abs(Date.now() / 1000 - Number(time)) < 300;
  const isOwn = (one) => one.length === own.length && timingSafeEqual(Buffer.from(one), own);
  return isFresh && String(signatures).split(' ').some(isOwn);
}
const server = createServer(async (request, response) => {
  const body = Buffer.concat(await request.toArray()).toString();
  if (!isSigned(request.headers, body)) return response.writeHead(401).end();
  const { eventId, topic, type, data } = JSON.parse(body);
  if (!seen.has(eventId)) console.log(topic, type, data);
  seen.add(eventId);
  response.writeHead(204).end(); // respond within 10 s, and do slow work afterwards
});
server.listen(Number(port), '127.0.0.1', () => console.log('listening at', server.address().port));
