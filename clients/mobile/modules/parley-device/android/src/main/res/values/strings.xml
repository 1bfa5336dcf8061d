<resources>
  <string name="parley_sending">Sending messages</string>
</resources>
