/** Acts as the gateways of a large cluster. They send the same DMs and markers to one real store, however many they are. */
import { randomBytes } from 'node:crypto';
import { encodeMarkerCommand } from '../../api/conversations/mark-command.ts';
import { StoreLink } from '../../api/store-client/store-link.ts';
import { encodeDirectSend } from '../../cli/capacity/link-trial.ts';
import { directConversationRaw } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import type { Link } from '../../core/wire/link.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { ROUTES_FLAG } from '../../core/wire/record-flags.ts';
import {
  RECORD,
  forEachRecord,
  kindAt,
  positionAt,
  requestAt,
  type Slab,
} from '../../core/wire/record.ts';
import { REAL_TIMERS } from '../../platform/system/real-time.ts';
import { mapParallel } from '../../tests/harness/users/accounts.ts';

const CONVERSATIONS = 2048;
/** A prime, so that the users are spread over any usual number of Links. */
const STRIDE = 769;
export const READ_AFTER_MS = 700;

export class ShareGateways {
  /** `slabs` counts both directions. `failures` counts rejected sends and lost Links. */
  readonly counts = { commits: 0, slabs: 0, failures: 0 };
  readonly #links: StoreLink[] = [];
  /** Each even user writes to the next user. */
  readonly #users = Array.from({ length: 2 * CONVERSATIONS }, () => randomBytes(16));
  #sent = 0;

  /** Opens Links until there are `count`, and spreads the users over all of them. */
  async grow(count: number, dial: () => Link): Promise<void> {
    await mapParallel(count - this.#links.length, () => this.#open(dial));
    for (const link of this.#links) link.addRoutes([], ROUTES_FLAG.all);
    for (const [i, user] of this.#users.entries())
      this.#getUser(i).link.addRoutes([{ handle: i + 1, user }], ROUTES_FLAG.scoped);
  }

  send(): void {
    const request = ++this.#sent;
    const [from, to] = [this.#getUser(2 * request), this.#getUser(2 * request + 1)];
    from.link.write({ kind: RECORD.command, request }, encodeDirectSend(from.id, to.id));
  }

  close(): void {
    for (const link of this.#links.splice(0)) link.stop();
  }

  #getUser(turn: number): { readonly id: Uint8Array; readonly link: StoreLink } {
    const i = turn % this.#users.length;
    const [id, link] = [this.#users[i], this.#links[(i * STRIDE) % this.#links.length]];
    invariant(id !== undefined && link !== undefined, 'node-share.linked');
    return { id, link };
  }

  #open(dial: () => Link): Promise<void> {
    return new Promise((done, fail) => {
      const link: StoreLink = new StoreLink({
        ...{ to: 'the store', timers: REAL_TIMERS, log: NOOP_LOGGER, waitsForPeer: true },
        connect: () => this.#countSends(dial()),
        onDial: () => link.setDeferral(true),
        onConnect: () => done(),
        onDisconnect: () => {
          if (this.#links.includes(link)) this.counts.failures++;
          fail(new TypeError('the store did not accept a Link: check "ulimit -n"'));
        },
        onSlab: (slab) => {
          if (!slab.isEmpty) this.#read(slab);
          link.recycle(slab);
        },
      });
      this.#links.push(link);
      link.connect();
    });
  }

  #countSends(link: Link): Link {
    const send = link.send.bind(link);
    link.send = (slab) => {
      this.counts.slabs++;
      send(slab);
    };
    return link;
  }

  #read(slab: Slab): void {
    this.counts.slabs++;
    forEachRecord(slab, (at) => {
      const kind = kindAt(slab, at);
      if (kind === RECORD.error) this.counts.failures++;
      else if (kind === RECORD.commit) this.#onCommit(requestAt(slab, at), positionAt(slab, at));
    });
  }

  #onCommit(request: number, sequence: number): void {
    this.counts.commits++;
    const to = this.#getUser(2 * request + 1);
    const id = directConversationRaw(this.#getUser(2 * request).id, to.id);
    const mark = (read: number): void =>
      to.link.write({ kind: RECORD.command, id }, encodeMarkerCommand(to.id, id, sequence, read));
    mark(0);
    setTimeout(mark, READ_AFTER_MS, sequence);
  }
}
