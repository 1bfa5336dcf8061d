/** The workloads of the sizing guide, for k6 and `sustained`. tests/sim/sizing.full.test.ts compares them with the model's. */

export interface Workload {
  readonly groupShare: number;
  readonly groupMembers: number;
  /** The markers that a recipient sends per message: none, delivered, or delivered and read. */
  readonly marks: number;
  readonly reconnectsPerHour: number;
  /** Online users for each message per second. */
  readonly usersPerRate: number;
}

const CHAT = { groupShare: 0.3, groupMembers: 10, marks: 2, reconnectsPerHour: 2 };

export const WORKLOADS: Readonly<Record<'chat' | 'messenger' | 'backend', Workload>> = {
  chat: { ...CHAT, usersPerRate: 144 },
  messenger: { ...CHAT, usersPerRate: 667 },
  backend: {
    groupShare: 0,
    groupMembers: 10,
    marks: 0,
    reconnectsPerHour: 2,
    usersPerRate: 0.0576,
  },
};
