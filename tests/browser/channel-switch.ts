/** Prepares channels for a benchmark, and times opening them. */
import type { Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import type { SignedUpClient } from './api.ts';

const MESSAGES = 60;

/** The last message contains the channel's ID, and both users have read it. */
export async function fillChannel(id: string, users: readonly SignedUpClient[]): Promise<void> {
  let last = 0;
  for (let i = 1; i <= MESSAGES; i++) {
    const body = i === MESSAGES ? id : `Message ${i}${', and so on'.repeat(i % 12)}`;
    const conversation = users[i % users.length]?.client.conversation(id);
    last = (await conversation?.send({ text: { body } }).accepted)?.sequence ?? 0;
  }
  for (const { client } of users) {
    const conversation = client.conversation(id);
    await waitFor(() => conversation.info.get().head >= last, 'the last message');
    conversation.markRead(last);
  }
}

/** Returns the time from the click until the frame with the channel's last message has been painted. */
export function measureSwitch(page: Page, conversationId: string): Promise<number> {
  return page.evaluate(
    (id) =>
      new Promise<number>((done) => {
        const startMs = performance.now();
        const checkFrame = (): void => {
          const texts = document.querySelectorAll('.row[data-key] .text');
          // A task that is posted from an animation frame runs after the paint.
          if (texts[texts.length - 1]?.textContent === id)
            setTimeout(() => done(performance.now() - startMs));
          else requestAnimationFrame(checkFrame);
        };
        document.querySelector<HTMLElement>(`[data-conversation="${id}"]`)?.click();
        requestAnimationFrame(checkFrame);
      }),
    conversationId,
  );
}
