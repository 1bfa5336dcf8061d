/** German strings for threads. */
export const deThreads = {
  replyInThread: 'Im Thread antworten',
  viewThread: 'Thread anzeigen',
  replies: (count: number) => (count === 1 ? '1 Antwort' : `${count || 'Keine'} Antworten`),
  lastReply: (when: string) => `Letzte Antwort ${when}`,
  newReplies: (count: number) => `${count} neu`,
  thread: 'Thread',
  threadIn: (title: string) => `${title} (Thread)`,
  closeThread: 'Thread schließen',
  followThread: 'Folgen',
  unfollowThread: 'Nicht mehr folgen',
  followedThread: 'Neue Antworten erscheinen unter „Threads“.',
  unfollowedThread: 'Du folgst diesem Thread nicht mehr.',
  alsoSendTo: (title: string) => `Auch an ${title} senden`,
  alsoSendDirect: 'Auch als Direktnachricht senden',
  alsoSent: 'Auch an den Chat gesendet',
  noThreads: 'Noch keine Threads',
  noThreadsHint:
    'Hier erscheinen Threads, an denen du beteiligt bist, denen du folgst oder in denen du erwähnt wirst.',
  threadsOffline: 'Deine Threads werden geladen, sobald du wieder verbunden bist.',
  moreThreads: 'Weitere Threads anzeigen',
};
