// @gate
// @group sdk
/** Tabs open, send, close, freeze and crash at random, while the network comes and goes (S21). */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, getTexts, textContent } from '../../test/client-fixture.ts';
import { createRandom, type Random } from '../../test/random.ts';
import { SharedTabsFixture, type Tab } from '../../test/shared-tabs-fixture.ts';
import { deriveSeeds } from '../../test/test-seed.ts';
import type { Timeline } from '../conversation-interface.ts';
import type { MessageRef } from '../message-interface.ts';

const SEEDS = Number(process.env['TAB_SEEDS'] ?? 12);
const STEPS = 120;
const TABS_MAX = 4;

interface Sent {
  readonly tab: Tab;
  readonly text: string;
  readonly ref: MessageRef;
}

class Simulation {
  readonly profile = new SharedTabsFixture();
  readonly sent: Sent[] = [];
  /** The started tabs that have not been closed. */
  readonly timelines = new Map<Tab, Timeline>();
  /** A crash may lose a message only before its first write has completed. */
  readonly mayBeLost = new Set<string>();
  readonly #random: Random;
  #starting = 0;

  constructor(seed: number) {
    this.#random = createRandom(seed);
  }

  open(): void {
    if (this.timelines.size + this.#starting >= TABS_MAX) return;
    const tab = this.profile.create();
    this.#starting += 1;
    void tab.client.start().then(() => {
      this.#starting -= 1;
      this.timelines.set(tab, tab.client.direct(BO).timeline());
    });
  }

  async step(): Promise<void> {
    const random = this.#random;
    const { server } = this.profile;
    const tab = random.pick([...this.timelines.keys()]) as Tab | undefined;
    const choice = random.below(20);
    if (tab === undefined || choice < 3) this.open();
    else if (choice < 12) this.#send(tab);
    else if (choice < 14) this.#crash(tab);
    else if (choice < 15) this.#close(tab);
    else if (choice < 16) tab.freeze();
    else if (choice < 19) tab.resume();
    else {
      server.isUp = !server.isUp;
      server.cut();
    }
    // Most steps interrupt the work that the previous steps have started.
    if (random.below(3) === 0) await this.profile.advance(random.pick([0, 100, 500, 6_000]));
    else for (let turns = random.below(60); turns > 0; turns--) await Promise.resolve();
  }

  #send(tab: Tab): void {
    if (tab.page.state !== 'running' || tab.client.connection.get().readOnly) return;
    const text = `${this.profile.tabs.indexOf(tab)}:${this.sent.length}`;
    this.sent.push({ tab, text, ref: tab.client.direct(BO).send(textContent(text)) });
  }

  #crash(tab: Tab): void {
    for (const { text, ref } of this.sent.filter((each) => each.tab === tab)) {
      const state = ref.state.get();
      if (state.is === 'SENDING' && state.step === 'saving') this.mayBeLost.add(text);
    }
    this.timelines.delete(tab);
    tab.crash();
  }

  #close(tab: Tab): void {
    if (tab.page.state !== 'running') return;
    this.timelines.delete(tab);
    void tab.client.stop();
  }
}

describe('shared tabs under random faults', () => {
  for (const seed of deriveSeeds(SEEDS))
    it(`send each message once and in its tab's order, and all show the same rows (seed ${seed})`, async () => {
      const simulation = new Simulation(seed);
      const { profile, timelines, sent, mayBeLost } = simulation;
      const conversation = profile.server.direct(ANA, BO);
      profile.server.postMessage(conversation, BO, 'hello');
      for (let step = 0; step < STEPS; step++) await simulation.step();
      profile.server.isUp = true;
      for (const tab of profile.tabs) tab.resume();
      simulation.open();
      await profile.advance(45_000);

      const { texts } = conversation;
      assert.ok(sent.length > 10);
      assert.equal(new Set(texts).size, texts.length);
      for (const [i, tab] of profile.tabs.entries())
        assert.deepEqual(
          texts.filter((text) => text?.startsWith(`${i}:`)),
          sent
            .filter(
              (each) =>
                each.tab === tab && (texts.includes(each.text) || !mayBeLost.has(each.text)),
            )
            .map(({ text }) => text),
        );
      for (const [{ client }, timeline] of timelines) {
        assert.equal(client.connection.get().phase, 'live');
        const shown = getTexts(timeline);
        assert.deepEqual(shown, texts.slice(-Math.max(shown.length, 10)));
      }
    });
});
