/**
 * Shares drafts, read markers, settings and other local state. Each tab stores its own changes and broadcasts them at
 * once, so they reach the leader before any request that depends on them. Only the leader reports them to the server.
 */
import type { Draft } from '../conversation-interface.ts';
import type { LocalDirect, LocalGroup, LocalStateSharing } from '../local/local-state.ts';
import type { SettingsPatch } from '../local/settings-patch.ts';
import { type OwnTable, SHARED_FENCE, type StorePut } from '../storage/store-port.ts';
import type { EngineInternals } from '../engine.ts';
import type { TabGroup } from './tabs-port.ts';
import type { Port } from './tab-messages.ts';

export class LocalSharing implements LocalStateSharing {
  readonly #internals: EngineInternals;
  readonly #group: TabGroup;
  readonly #port: Port;
  #isApplyingDraft = false;

  constructor(internals: EngineInternals, group: TabGroup, port: Port) {
    this.#internals = internals;
    this.#group = group;
    this.#port = port;
  }

  get fence(): number | undefined {
    return this.#group.isFollowing ? SHARED_FENCE : undefined;
  }

  get #isActive(): boolean {
    return this.#group.isLeading || this.#group.isFollowing;
  }

  onWrite(all: readonly StorePut<OwnTable>[]): void {
    const puts = all.filter(({ table }) => table !== 'drafts');
    if (this.#isActive && puts.length > 0) this.#port.post({ is: 'written', puts });
  }

  onDraft(id: string, draft: Draft): void {
    if (this.#isActive && !this.#isApplyingDraft) this.#port.post({ is: 'draft', id, draft });
    this.#isApplyingDraft = false;
  }

  applyDraft(id: string, draft: Draft): void {
    this.#isApplyingDraft = true;
    this.#internals.engine.own.setDraft(id, draft);
    this.#internals.views.refreshLists();
  }

  applyWrites(puts: readonly StorePut<OwnTable>[]): void {
    for (const { table, key, value } of puts) {
      const id = String(key.at(-1));
      if (table === 'marks') this.#applyRead(id, (value as { read: number } | undefined)?.read);
      else if (table === 'intents') this.#applyPatch(id, value as SettingsPatch | undefined);
      else if (table === 'groups') this.#applyGroup(id, value as LocalGroup | undefined);
      else if (key[0] === 'direct') this.#applyDirect(id, value as LocalDirect | undefined);
      else continue;
      this.#internals.views.changed(id);
    }
    for (const listener of this.#group.writeListeners) listener(puts);
  }

  #applyRead(id: string, read: number | undefined): void {
    const { engine, markers } = this.#internals;
    const { isLeading } = this.#group;
    if (isLeading && (read ?? 0) <= (engine.own.reads.get(id) ?? 0)) return;
    setOrDelete(engine.own.reads, id, read);
    if (read === undefined) return;
    engine.getLog(id)?.read(read);
    if (isLeading) markers.read(id, read);
  }

  #applyPatch(id: string, patch: SettingsPatch | undefined): void {
    const { engine, settings } = this.#internals;
    setOrDelete(engine.own.patches, id, patch);
    settings.apply(id);
    if (!this.#group.isLeading || patch === undefined) return;
    if (patch.hide !== undefined || patch.clearedThrough !== undefined)
      engine.history.push({ is: 'hidden', conversationId: id, hiding: patch });
    settings.onOnline();
  }

  #applyGroup(id: string, group: LocalGroup | undefined): void {
    const { engine } = this.#internals;
    const isNew = group !== undefined && !engine.own.groups.has(id);
    setOrDelete(engine.own.groups, id, group);
    if (!this.#isActive) return;
    if (group === undefined) engine.outbox.setPaused(id, false);
    if (isNew) engine.groups.adoptAll();
    if (isNew && this.#group.isLeading) engine.groups.onOnline();
  }

  #applyDirect(id: string, direct: LocalDirect | undefined): void {
    setOrDelete(this.#internals.engine.own.directs, id, direct);
    this.#internals.directs.adoptAll();
  }
}

function setOrDelete<T>(map: Map<string, T>, id: string, value: T | undefined): void {
  if (value === undefined) map.delete(id);
  else map.set(id, value);
}
