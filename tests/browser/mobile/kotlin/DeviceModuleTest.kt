package parley.device

import android.app.ForegroundServiceStartNotAllowedException
import android.app.NotificationManager
import android.content.ComponentName
import android.content.Context
import android.content.ContextWrapper
import android.content.Intent
import android.content.pm.ServiceInfo
import android.os.Looper
import com.facebook.react.bridge.ReactContext
import com.facebook.react.bridge.WritableMap
import com.facebook.react.jstasks.HeadlessJsTaskContext
import com.facebook.react.modules.appregistry.AppRegistry
import expo.modules.kotlin.modules.AppContext
import java.time.Duration
import kotlin.concurrent.thread
import org.junit.Assert.*
import org.junit.Test
import org.junit.runner.RunWith
import org.robolectric.Robolectric
import org.robolectric.RobolectricTestRunner
import org.robolectric.RuntimeEnvironment
import org.robolectric.Shadows.shadowOf
import org.robolectric.annotation.Config

@RunWith(RobolectricTestRunner::class)
@Config(sdk = [35], manifest = Config.NONE)
class DeviceModuleTest {
  private val application = RuntimeEnvironment.getApplication()
  private val looper = shadowOf(Looper.getMainLooper())
  private val started = mutableListOf<String>()
  private var context = createContext(application)
  private val module = ParleyDeviceModule()
  private val isRunning get() = HeadlessJsTaskContext.getInstance(context).hasActiveTasks()

  private fun createContext(base: Context) = ReactContext(base, object : AppRegistry {
    override fun startHeadlessTask(taskId: Int, taskKey: String, data: WritableMap) { started += taskKey }
    override fun runApplication(appKey: String, appParameters: WritableMap) {}
    override fun unmountApplicationComponentAtRootTag(rootNodeTag: Int) {}
  })

  /** Expo calls a synchronous function on the JavaScript thread. */
  private fun call(name: String, vararg args: Any) {
    module.appContext = AppContext(context)
    var result = Result.success<Any?>(null)
    thread { result = runCatching { module.definition().functions.getValue(name)(args.toList()) } }.join()
    result.getOrThrow()
    looper.idle()
  }

  @Test fun `has the names that JavaScript uses`() {
    assertEquals("ParleyDevice", module.definition().name)
    call("excludeFromBackup", "file:///data/parley")
    call("beginBackgroundTask")
    assertEquals(listOf("ParleyDevice"), started)
  }

  @Test fun `runs a task and the service until the task ends`() {
    call("beginBackgroundTask")
    assertTrue(isRunning)
    assertEquals(SendingService::class.java.name, shadowOf(application).nextStartedService.component?.className)
    assertNull(shadowOf(application).nextStoppedService)
    call("endBackgroundTask")
    assertFalse(isRunning)
    assertEquals(SendingService::class.java.name, shadowOf(application).nextStoppedService.component?.className)
  }

  @Test fun `leaves no task behind after it began twice`() {
    repeat(2) { call("beginBackgroundTask") }
    assertTrue(isRunning)
    call("endBackgroundTask")
    assertFalse(isRunning)
  }

  @Test fun `ends a forgotten task after 30 seconds`() {
    call("beginBackgroundTask")
    looper.idleFor(Duration.ofSeconds(29))
    assertTrue(isRunning)
    looper.idleFor(Duration.ofSeconds(1))
    assertFalse(isRunning)
    call("endBackgroundTask")
  }

  @Test fun `runs the task if Android rejects the service`() {
    context = createContext(object : ContextWrapper(application) {
      override fun startService(service: Intent): ComponentName? = throw IllegalStateException("in the background")
    })
    call("beginBackgroundTask")
    assertTrue(isRunning)
  }

  @Test fun `the service enters the foreground as a short service, and stops on timeout`() {
    val service = Robolectric.buildService(SendingService::class.java).create().startCommand(0, 1).get()
    assertEquals(ServiceInfo.FOREGROUND_SERVICE_TYPE_SHORT_SERVICE, service.foregroundServiceType)
    val channelId = shadowOf(service).lastForegroundNotification.channelId
    val channel = application.getSystemService(NotificationManager::class.java)!!.getNotificationChannel(channelId)
    assertEquals(NotificationManager.IMPORTANCE_LOW, channel.importance)
    assertFalse(shadowOf(service).isStoppedBySelf)
    service.onTimeout(1)
    assertTrue(shadowOf(service).isStoppedBySelf)
  }

  @Test fun `the service stops if it may not enter the foreground`() {
    val controller = Robolectric.buildService(SendingService::class.java).create()
    shadowOf(controller.get()).setThrowInStartForeground(ForegroundServiceStartNotAllowedException("too late"))
    assertTrue(shadowOf(controller.startCommand(0, 1).get()).isStoppedBySelf)
  }
}
