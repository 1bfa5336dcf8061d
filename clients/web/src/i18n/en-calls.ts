/** English strings for calls. */
export const enCalls = {
  call: {
    incomingFrom: (name: string, video: boolean) =>
      `${video ? 'Video' : 'Voice'} call from ${name}`,
    started: (video: boolean) => `Started a ${video ? 'video' : 'voice'} call`,
    missed: (video: boolean) => `Missed ${video ? 'video' : 'voice'} call`,
    unanswered: (video: boolean) => `Unanswered ${video ? 'video' : 'voice'} call`,
    declinedByPeer: 'Your call was declined',
    declinedByYou: 'You declined the call',
    inCall: (first: string, second: string, count: number) =>
      count === 1
        ? `${first} is in a call`
        : `${first} and ${count === 2 ? second : `${count - 1} others`} are in a call`,
    joinedElsewhere: 'You’re in this call in another tab or on another device',
    join: 'Join',
    title: 'Call',
    incoming: 'Incoming call',
    answer: 'Answer',
    audioOnly: 'Audio only',
    decline: 'Decline',
    ignore: 'Ignore',
    focusHint: 'Press Control Shift H to answer or decline.',
    hangUp: 'Hang up',
    ringing: 'Ringing…',
    waiting: 'Waiting for others to join…',
    connecting: 'Connecting…',
    reconnecting: 'Reconnecting…',
    failed: 'Call failed',
    ended: 'Call ended',
    encrypted: 'End-to-end encrypted',
    minimize: 'Minimize call',
    returnToCall: 'Return to call',
    mute: 'Mute',
    unmute: 'Unmute',
    muted: 'Muted',
    cameraOn: 'Turn on camera',
    cameraOff: 'Turn off camera',
    share: 'Share screen',
    stopSharing: 'Stop sharing',
    sharing: 'You’re sharing your screen',
    notShared: 'Screen sharing was canceled or isn’t allowed in your system settings.',
    devices: 'Choose devices',
    hideDevices: 'Hide devices',
    audioinput: 'Microphone',
    videoinput: 'Camera',
    audiooutput: 'Speaker',
    enableSound: 'Turn on sound',
    relayOverdue: 'The call relay isn’t responding. Still trying…',
    cameraUnavailable:
      'Your camera is blocked or unavailable. Check your browser’s site settings, then turn it on.',
    permissionDenied:
      'Allow microphone and camera access in your browser’s site settings, then try again.',
    deviceFailed:
      'Your microphone or camera isn’t available. Check that it’s connected and not in use.',
    ends: {
      declined: 'Call declined',
      busy: 'This person is on another call. Try again later.',
      unanswered: 'No answer',
      insecure: 'Browsers allow calls only over HTTPS. Ask your admin to turn on HTTPS.',
      unsupported: 'This browser doesn’t support calls. Turn on WebRTC or use another browser.',
      'no-signal': 'The other device didn’t respond or couldn’t be verified. Try again.',
      'no-turn':
        'Couldn’t connect directly. Ask your admin to set up a TURN server for calls between networks.',
      'turn-failed':
        'Couldn’t use the call relay. Try another network, or ask your admin to check the TURN server.',
      'no-route':
        'The call relay couldn’t reach the other device. Ask your admin to check the TURN server’s firewall.',
      lost: 'Connection lost. Check your network and call again.',
    },
    errors: {
      BLOCKED: 'You can’t join this call because you blocked a participant or they blocked you.',
      NOT_A_MEMBER: 'You’re no longer a member of this group.',
      CONVERSATION_CLOSED: 'This group is closed or archived.',
      ROLE_REQUIRED: 'You don’t have permission to call in this group.',
      FEATURE_DISABLED: 'Calls aren’t available on this server or device.',
      GROUP_FULL: 'This call is full. Up to 6 people can join.',
      MESSAGE_UNKNOWN: 'This call has ended.',
      VERSION_CONFLICT: 'You’re in this call on another device.',
      RATE_LIMITED: 'Too many calls. Try again in a minute.',
      ENCRYPTION_MISMATCH: 'Unlock encrypted chats on this device, then try again.',
    },
  },
};
