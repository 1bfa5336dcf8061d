// biome-ignore-all format: a copy of the manual's example for the type checker, compared in guide-examples.full.test.ts
import type {} from '@parley/sdk/element';

const chat = document.createElement('parley-chat');
chat.renderHeader = ({ info }) => (info.get().closed ? 'Solved' : 'Open');
chat.addEventListener('parley-ready', ({ detail }) => (chat.title = detail.me.get().userId));
