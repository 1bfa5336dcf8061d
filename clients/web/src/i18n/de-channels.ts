/** German strings for channels. */
export const deChannels = {
  searchChannels: 'Kanäle suchen',
  newChannel: 'Neuer Kanal',
  createChannel: 'Kanal erstellen',
  showArchivedChannels: 'Archivierte anzeigen',
  moreChannels: 'Weitere Kanäle anzeigen',
  noChannels:
    'Noch keine Kanäle. Kanäle stehen allen offen, etwa für ein Team, Projekt oder Thema.',
  noChannelMatches: 'Keine passenden Kanäle gefunden.',
  channelsPartial: 'Einige Kanäle sind vorübergehend nicht verfügbar.',
  channelJoined: 'Beigetreten',
  channelArchived: 'Archiviert',
  channelName: 'Kanalname',
  channelTopic: 'Thema',
  channelNameNote:
    'Alle auf diesem Server außer Gästen können einen Kanal finden, lesen und ihm beitreten.',
  privateChannel: 'Privat',
  privateChannelNote:
    'Nur wer hinzugefügt oder eingeladen wird, kann diesen Kanal finden und lesen.',
  channelNameOptional: 'Name für einen privaten Kanal (optional)',
  makeChannelPrivate: 'In privaten Kanal umwandeln',
  removeFromChannel: 'Aus dem Kanal entfernen',
  closeChannel: 'Kanal schließen',
  channelNameMissing: 'Gib einen Kanalnamen ein.',
  channelNameReused:
    'Ein anderer Kanal hat jetzt diesen Namen. Benenne ihn zuerst um oder archiviere ihn.',
  chatUnavailable: 'Chat nicht verfügbar',
  chatUnavailableMore:
    'Dieser Chat ist privat oder existiert nicht. Bitte ein Mitglied, dich hinzuzufügen.',
  joinChannel: 'Kanal beitreten',
  channelPreview: 'Kanalvorschau',
  joinChannelNote: 'Tritt bei, um mitzumachen, Dateien zu öffnen und den ganzen Verlauf zu sehen.',
  archivedChannelNote: 'Dieser Kanal ist archiviert. Du kannst ihm nicht beitreten.',
  noRecentMessages: 'Keine aktuellen Nachrichten.',
  announcementOnly: 'Nur Ankündigungen',
  announcementOnlyNote: 'Nur Kanal-Admins können schreiben. Alle können reagieren.',
  membersCanPin: 'Mitglieder können Nachrichten anheften',
  membersCanPinNote: 'Sie können sie auch wieder lösen. Gäste können das nicht.',
  membersCanSetTopic: 'Mitglieder können das Thema ändern',
  membersCanSetTopicNote: 'Änderungen werden im Kanal angezeigt.',
  managesAsAdmin:
    'Du verwaltest diesen Kanal als Server-Admin. Deine Änderungen stehen im Audit-Log.',
  joinToUnarchive:
    'Dieser Kanal ist archiviert. Als Server-Admin kannst du beitreten und die Archivierung aufheben.',
  defaultChannel: 'Standardkanal',
  defaultChannelNote: 'Neue Benutzer treten automatisch bei.',
  allMembers: 'Alle Mitglieder anzeigen',
  moreMembers: 'Weitere Mitglieder anzeigen',
  searchMembers: 'Mitglieder suchen',
  noMemberMatches: 'Keine passenden Mitglieder gefunden.',
  fewerMembers: 'Weniger Mitglieder anzeigen',
  moreChatActions: 'Mehr',
  editTopic: 'Thema bearbeiten',
  channelSettings: 'Kanaleinstellungen',
  leaveChannel: 'Kanal verlassen',
  askLeaveChannelMore:
    'Solange er nicht archiviert ist, kannst du unter „Kanäle“ wieder beitreten.',
  channelHistoryNote: 'Alle können den ganzen Verlauf eines Kanals lesen.',
  makePublic: 'In öffentlichen Kanal umwandeln',
  makePublicMore:
    'Alle auf diesem Server können dann beitreten und den gesamten Verlauf lesen, auch alle Nachrichten und Dateien aus der Zeit davor.',
  makePrivate: 'In private Gruppe umwandeln',
  makePrivateMore:
    'Die Mitglieder bleiben. Andere finden und lesen den Chat erst, wenn sie hinzugefügt oder eingeladen werden.',
  changeVisibility: 'Umwandeln',
  archiveForAll: 'Für alle archivieren',
  archiveForAllMore:
    'Niemand kann mehr schreiben oder beitreten. Der Verlauf bleibt lesbar, und du kannst die Archivierung aufheben.',
  unarchiveForAll: 'Archivierung für alle aufheben',
  browseChannels: 'Kanäle durchsuchen',
};
