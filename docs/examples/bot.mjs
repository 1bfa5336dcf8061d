// A bot that flips a coin: node docs/examples/bot.mjs <token> [url]
const [token, url = 'http://127.0.0.1:8080'] = process.argv.slice(2);
async function call(line, body) {
  const [method, path] = line.split(' ');
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const response = await fetch(url + path, { method, headers, body: JSON.stringify(body) });
  const answer = await response.json();
  if (!response.ok) throw new Error(answer.message);
  return answer;
}
const sides = ['heads', 'tails'];
const buttons = [{ buttons: sides.map((side) => ({ id: side, label: side })) }];
async function handleMessage(conversationId, { senderUserId, body }) {
  const { text, event } = body?.message ?? {};
  if (event?.kind === 'press') {
    const side = sides[Math.floor(Math.random() * 2)];
    const message = { text: { body: `${side}: you ${side === event.buttonId ? 'win' : 'lose'}` } };
    const at = `${event.conversationId}/messages/${event.sequence}`;
    await call(`PATCH /v1/conversations/${at}`, { message });
  } else if (senderUserId !== me.userId && text?.body.startsWith('/flip')) {
    const message = { text: { body: 'Heads or tails?' }, buttons };
    await call(`POST /v1/conversations/${conversationId}/messages`, { body: { message } });
  }
}
const commands = [{ name: 'flip', description: 'Flips a coin' }];
const me = await call('PUT /v1/bots/me/commands', { commands });
const { webSocketUrl } = await call('GET /v1/meta');
const socket = new WebSocket(webSocketUrl, 'parley.v1.json');
socket.onopen = () => socket.send(JSON.stringify({ id: 1, hello: { token } }));
socket.onclose = ({ reason }) => console.log('ended', reason);
socket.onmessage = ({ data }) => {
  for (const frame of [JSON.parse(data)].flat()) {
    if (frame.ready) console.log(me.username, 'is connected');
    if (frame.ping) socket.send('{"pong":{}}');
    for (const { conversationId, rows = [] } of frame.rows?.items ?? [])
      for (const row of rows) handleMessage(conversationId, row).catch(console.error);
  }
};
