import { startApns } from './drivers/apns.ts';
import { startBot } from './drivers/bot.ts';
import { startFcm } from './drivers/fcm.ts';
import { startInvitations } from './drivers/invitations.ts';
import { startMissedMessages } from './drivers/missed-messages.ts';
import { startSendHook } from './drivers/send-hook.ts';
import { startWebPush } from './drivers/web-push.ts';
import { startWebhooks } from './drivers/webhooks.ts';
import { describeFailureContract } from './failure-contract.ts';

describeFailureContract('APNs', startApns);
describeFailureContract('FCM', startFcm);
describeFailureContract('Web Push', startWebPush);
describeFailureContract('invitations', startInvitations);
describeFailureContract('email for missed messages', startMissedMessages);
describeFailureContract('event webhooks', startWebhooks);
describeFailureContract('the send hook', startSendHook);
describeFailureContract('a bot’s URL', startBot);
