/**
 * The `action-events` topic: abuse reports, and presses of the buttons on system messages. Each event is encrypted at
 * rest and stored under the user who acted, so erasing that user deletes it. A retried request has the same event ID.
 */
import type { SystemButtonPress } from '../../../api/routines/routine.ts';
import { text, utf8 } from '../../../core/bytes.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { IdResolver } from '../../accounts/applications/id-resolver.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import type { ReportRow } from '../../accounts/identity/reports/pg-reports.ts';
import type { KeyWrap } from '../../accounts/identity/ports.ts';
import { ACTION_TOPIC, type SourceEvent } from './contract.ts';
import { deriveEventId } from './event-id.ts';
import type { EventTables, RecordedEvent } from './event-tables.ts';
import { toStringFields } from './log-events.ts';

export interface ActionEventsOptions {
  readonly tables: Pick<EventTables, 'record'>;
  readonly ids: IdResolver;
  readonly keyWrap: KeyWrap;
  /** Returns undefined if the reported user was erased. */
  readonly findReport: (reportId: string) => Promise<ReportRow | undefined>;
}

type Action = Pick<SourceEvent, 'eventId' | 'key' | 'data' | 'conversation'>;

export class ActionEvents {
  readonly #options: ActionEventsOptions;

  constructor(options: ActionEventsOptions) {
    this.#options = options;
  }

  async recordButtonPress(press: SystemButtonPress): Promise<void> {
    const { conversationId, sequence, userId, buttonId, label, requestId } = press;
    const [conversation] = (
      await this.#options.ids.resolveConversations([conversationId])
    ).values();
    if (conversation === undefined)
      throw new ParleyError('CONVERSATION_UNKNOWN', 'conversation not found');
    await this.#record('button_pressed', {
      eventId: deriveEventId(ACTION_TOPIC, userId, conversationId, sequence, buttonId, requestId),
      key: userId,
      data: toStringFields({ userId, conversationId, sequence, buttonId, label }),
      conversation,
    });
  }

  /** The workspace's reports are for its operators only, so they do not become events. */
  async recordReport(reportId: string): Promise<void> {
    const { ids, findReport } = this.#options;
    const report = await findReport(reportId);
    if (report === undefined) return;
    const { reporterId: userId, conversationId } = report;
    const action = {
      eventId: deriveEventId(ACTION_TOPIC, reportId),
      key: userId,
      data: toStringFields({ reportId, userId, conversationId }),
    };
    if (conversationId === '') {
      const reporter = (await ids.resolveUsers([userId])).get(userId);
      if (reporter?.externalId) await this.#record('report_created', action);
      return;
    }
    const conversation = (await ids.resolveConversations([conversationId])).get(conversationId);
    if (conversation?.isApplicationOwned === true)
      await this.#record('report_created', { ...action, conversation });
  }

  /** A report's content is read now, so that it disappears when the reported user is erased. */
  async decode(recorded: readonly RecordedEvent[]): Promise<readonly SourceEvent[]> {
    const { keyWrap, findReport } = this.#options;
    const events: SourceEvent[] = [];
    for (const { type, timeMs, data } of recorded) {
      const json = text(keyWrap.unwrap(Buffer.from(String(data['encrypted']), 'base64')));
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only `#record` writes this value
      const action = JSON.parse(json) as Action;
      const { reportId } = action.data;
      const report = reportId === undefined ? undefined : await findReport(reportId);
      const fields = toStringFields(action.data, {
        reportedUserId: report?.userId,
        text: report?.text,
        messages: report?.messages.length ? JSON.stringify(report.messages) : undefined,
      });
      events.push({ ...action, topic: ACTION_TOPIC, type, timeMs, data: fields });
    }
    return events;
  }

  async #record(type: string, action: Action): Promise<void> {
    const { tables, keyWrap } = this.#options;
    const encrypted = Buffer.from(keyWrap.wrap(utf8(JSON.stringify(action)))).toString('base64');
    const subject = toUuid('usr', action.key);
    await tables.record(ACTION_TOPIC, { type, subject, data: { encrypted } });
  }
}
