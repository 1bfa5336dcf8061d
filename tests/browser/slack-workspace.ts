/** The people and conversations of Northwind, a fictional company that builds a ferry booking app. */

export interface Post {
  readonly from: string;
  /** Slack markup, with `@username` and `#channel` in place of IDs. */
  readonly text: string;
  /** The number of users who reacted, by emoji name. */
  readonly reactions?: Readonly<Record<string, number>>;
  readonly file?: 'bookings.png' | 'rollout.csv';
  readonly isBroadcast?: boolean;
  /** Makes the post a bot's attachment with this color. `from` is the bot's name. */
  readonly color?: string;
  readonly title?: string;
  readonly replies?: readonly Post[];
}

export interface SlackConversation {
  readonly list: 'channels' | 'groups' | 'dms';
  readonly name: string;
  readonly topic?: string;
  /** The first member is the creator. */
  readonly members: readonly string[];
  readonly isArchived?: boolean;
  readonly posts: readonly Post[];
}

export const NAMES: readonly string[] = `Ana Ruiz, Ben Okafor, Chloe Martin, Dev Patel, Elif Demir,
  Femi Adeyemi, Grace Kim, Hugo Silva, Ines Moreau, Jonas Weber, Kenji Sato, Lena Novak, Maya Cohen,
  Noah Berg, Olga Petrova, Priya Nair, Quinn Taylor, Rosa Núñez, Sam Wright, Tara Byrne, Umar Khan,
  Vera Lindström, Wei Zhang, Ximena Rojas, Yusuf Ali, Zoe Clarke, Aiden Ross, Bianca Conti,
  Carlos Vega, Dana Fischer`.split(/,\s+/);

export const USERNAMES: readonly string[] = NAMES.map((name) =>
  name.replace(/ .*/, '').toLowerCase(),
);

export const TITLES: readonly string[] = `Head of Engineering, Software Engineer, Release Manager,
  Backend Engineer, Site Reliability Engineer, Mobile Engineer, QA Lead, Frontend Engineer, Product Designer,
  Backend Engineer, Data Engineer, UX Researcher, CEO, Security Engineer, Accountant, Recruiter, Support Lead,
  Office Manager, Support Agent, Operations Lead, CFO, Marketing Lead, Product Manager, Sales Manager,
  Support Agent, Content Designer, Partner Manager, Legal Counsel, Sales Manager, Data Analyst`.split(
  /,\s+/,
);

export const TIME_ZONES: readonly string[] = ['Europe/Madrid', 'Europe/London', 'America/New_York'];

function post(from: string, text: string, details: Partial<Post> = {}): Post {
  return { from, text, ...details };
}

const TASKS = ['seat maps', 'refunds', 'the timetable', 'gift cards', 'receipts', 'wallet passes'];
const PLANS = ['writing tests', 'pairing with support', 'reviewing', 'on call', 'fixing the build'];
/** More than one page of history, so that the messages before these are not loaded at first. */
const STANDUPS = Array.from({ length: 120 }, (_, i) =>
  post(
    USERNAMES[2 + (i % 11)] ?? '',
    `Yesterday I worked on ${TASKS[i % TASKS.length]}. Today I’m ${PLANS[i % PLANS.length]}.`,
  ),
);

const ENGINEERING = [
  post('kenji', 'Why did the nightly export fail?', {
    replies: [
      post('elif', 'The certificate on the storage proxy expired. It renews itself now.'),
      post('kenji', 'Thanks, the rerun passed.'),
    ],
  }),
  ...STANDUPS,
  post(
    'dev',
    'Found the slow checkout query. One index fixes it:\n```create index on bookings (sailing_id);```',
    {
      reactions: { rocket: 5, raised_hands: 3 },
    },
  ),
  post('grace', 'Confirmed on staging: *840 ms* down to *35 ms*.'),
  post('ana', 'Great find, thank you both!'),
  post('chloe', 'Version 2.4 is ready for review. Can we release on Thursday?', {
    reactions: { eyes: 4 },
    replies: [
      post('dev', 'The API is ready. The migration takes about a minute.'),
      post('ana', 'Do we have a rollout plan?'),
      post('elif', 'Yes, 10% of customers first.', { file: 'rollout.csv', reactions: { '+1': 3 } }),
      post('chloe', 'Thursday at 10:00 it is :tada:', { isBroadcast: true }),
    ],
  }),
];

export const CONVERSATIONS: readonly SlackConversation[] = [
  {
    list: 'channels',
    name: 'office-move',
    topic: 'Boxes, desks and keys',
    members: ['tara', 'sam'],
    isArchived: true,
    posts: [post('tara', 'All desks have arrived. Thanks for carrying, everyone!')],
  },
  {
    list: 'channels',
    name: 'summer-party',
    topic: 'Food, music and photos',
    members: USERNAMES.slice(0, 20),
    posts: [post('rosa', 'The last invoice is paid, so we’re done here.')],
  },
  {
    list: 'channels',
    name: 'random',
    topic: 'Everything except work',
    members: USERNAMES,
    posts: [post('hugo', 'There’s cake in the kitchen :cake:', { reactions: { heart: 9 } })],
  },
  {
    list: 'groups',
    name: 'leadership',
    topic: 'Hiring and budget',
    members: ['ana', 'maya', 'umar'],
    posts: [post('maya', 'The salary budget is approved.')],
  },
  {
    list: 'channels',
    name: 'design',
    topic: 'Mockups, research and reviews',
    members: ['ines', 'ana', 'lena', 'wei', 'zoe'],
    posts: [
      post('ines', 'Bookings per week since the new seat map', { file: 'bookings.png' }),
      post('lena', 'Should the deck picker be tabs or a list?', {
        reactions: { thinking_face: 2 },
        replies: [post('wei', 'Tabs. No ship has more than three decks.'), post('zoe', 'Agreed.')],
      }),
    ],
  },
  {
    list: 'dms',
    name: 'D1',
    members: ['ana', 'ben'],
    posts: [post('ana', 'Can we move our 1:1 to 14:00?'), post('ben', 'Sure, see you then.')],
  },
  {
    list: 'dms',
    name: 'D2',
    members: ['ana', 'priya'],
    posts: [post('priya', 'The candidate accepted our offer!')],
  },
  {
    list: 'channels',
    name: 'general',
    topic: 'News for everyone at Northwind',
    members: USERNAMES,
    posts: [
      post('maya', 'Please welcome @ben, who joins #engineering today!', {
        reactions: { wave: 18 },
      }),
      post('umar', 'The training budget is in the <https://example.com/handbook|handbook>.'),
    ],
  },
  {
    list: 'channels',
    name: 'engineering',
    topic: 'Builds, reviews and releases',
    members: USERNAMES.slice(0, 14),
    posts: ENGINEERING,
  },
];

/** Only an export that links to a mock of Slack has this channel, because it uses custom emoji. */
export const DEPLOYS: SlackConversation = {
  list: 'channels',
  name: 'deploys',
  topic: 'What is live right now',
  members: USERNAMES.slice(0, 14),
  posts: [
    post('Deploybot', 'The migration timed out on `bookings`.', {
      color: 'danger',
      title: 'Deployment 2.3.1 failed',
    }),
    post('elif', 'Rolled back. The details are in #engineering, and #leadership knows.'),
    post('Deploybot', 'All 12 instances are healthy.', {
      color: '2eb886',
      title: 'Deployment 2.3.2 succeeded',
    }),
    post('ben', 'My first release :shipit:', { reactions: { shipit: 4, tada: 2 } }),
    post('ana', 'Congratulations, @ben!', { reactions: { shipit: 1 } }),
  ],
};
