package parley.device

import android.annotation.TargetApi
import android.app.Notification
import android.app.NotificationChannel
import android.app.NotificationManager
import android.app.Service
import android.content.Intent
import android.content.pm.ServiceInfo
import android.os.Build
import android.os.IBinder
import android.util.Log

private const val CHANNEL_ID = "parley_sending"
private const val NOTIFICATION_ID = 0x7061726c

/** Keeps the network available during a send. Android 15 blocks it within seconds for a background app without a service. */
@TargetApi(Build.VERSION_CODES.UPSIDE_DOWN_CAKE)
class SendingService : Service() {
  override fun onBind(intent: Intent?): IBinder? = null

  override fun onStartCommand(intent: Intent?, flags: Int, startId: Int): Int {
    val title = getString(R.string.parley_sending)
    val channel = NotificationChannel(CHANNEL_ID, title, NotificationManager.IMPORTANCE_LOW)
    checkNotNull(getSystemService(NotificationManager::class.java)).createNotificationChannel(channel)
    val notification = Notification.Builder(this, CHANNEL_ID)
      .setSmallIcon(android.R.drawable.stat_sys_upload)
      .setContentTitle(title)
      .build()
    try {
      startForeground(NOTIFICATION_ID, notification, ServiceInfo.FOREGROUND_SERVICE_TYPE_SHORT_SERVICE)
    } catch (error: IllegalStateException) {
      // This is a ForegroundServiceStartNotAllowedException, because the user left the app too long ago.
      Log.w("ParleyDevice", "Sending without a foreground service", error)
      stopSelf(startId)
    }
    return START_NOT_STICKY
  }

  // Android reports an ANR if a short service continues after its three minutes.
  override fun onTimeout(startId: Int) = stopSelf()
}
