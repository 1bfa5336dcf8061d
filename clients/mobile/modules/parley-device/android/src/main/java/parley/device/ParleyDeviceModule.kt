package parley.device

import android.content.Context
import android.content.Intent
import android.os.Build
import android.util.Log
import com.facebook.react.bridge.Arguments
import com.facebook.react.bridge.ReactContext
import com.facebook.react.bridge.UiThreadUtil
import com.facebook.react.jstasks.HeadlessJsTaskConfig
import com.facebook.react.jstasks.HeadlessJsTaskContext
import expo.modules.kotlin.modules.Module
import expo.modules.kotlin.modules.ModuleDefinition

private const val TASK_TIMEOUT_MS = 30_000L

class ParleyDeviceModule : Module() {
  // Accessed only on the UI thread.
  private var taskId: Int? = null

  override fun definition() = ModuleDefinition {
    Name("ParleyDevice")

    Function("beginBackgroundTask") { replaceTask(shouldRun = true) }

    Function("endBackgroundTask") { replaceTask(shouldRun = false) }

    // Android reads backup rules only from the manifest. Those of expo-secure-store include no files or databases.
    Function("excludeFromBackup") { _: String -> }
  }

  private fun replaceTask(shouldRun: Boolean) {
    val context = appContext.reactContext as? ReactContext ?: return
    UiThreadUtil.runOnUiThread {
      val tasks = HeadlessJsTaskContext.getInstance(context)
      val previous = taskId
      val config = HeadlessJsTaskConfig("ParleyDevice", Arguments.createMap(), TASK_TIMEOUT_MS, true)
      taskId = if (shouldRun) tasks.startTask(config) else null
      if (previous != null) tasks.finishTask(previous)
      setServiceRunning(context, shouldRun)
    }
  }

  private fun setServiceRunning(context: Context, shouldRun: Boolean) {
    // Short services exist since Android 14.
    if (Build.VERSION.SDK_INT < Build.VERSION_CODES.UPSIDE_DOWN_CAKE) return
    val intent = Intent(context, SendingService::class.java)
    try {
      // With startForegroundService, Android would crash the app if a quick send stopped the service before it started.
      if (shouldRun) context.startService(intent) else context.stopService(intent)
    } catch (error: IllegalStateException) {
      Log.w("ParleyDevice", "Sending without a foreground service", error)
    }
  }
}
