<manifest xmlns:android="http://schemas.android.com/apk/res/android">
  <uses-permission android:name="android.permission.FOREGROUND_SERVICE" />

  <application>
    <service
      android:name="parley.device.SendingService"
      android:exported="false"
      android:foregroundServiceType="shortService" />
  </application>
</manifest>
