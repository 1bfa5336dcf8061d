// biome-ignore-all format: a copy of the manual's example for the type checker, compared in guide-examples.full.test.ts
import { Chat, ChatProvider } from '@parley/react';

const user = new URLSearchParams(location.search).get('user') ?? undefined;

export default function App() {
  return <ChatProvider url="http://127.0.0.1:8080" user={user} tokenProvider={(request) =>
    fetch(`/chat-token${location.search}`, {
      method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(request),
    }).then((response) => response.json())
  }><Chat style={{ height: 600 }} /></ChatProvider>;
}
