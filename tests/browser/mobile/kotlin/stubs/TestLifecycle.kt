package androidx.test.runner.lifecycle

enum class ApplicationStage { PRE_ON_CREATE, CREATED }
interface ActivityLifecycleMonitor
interface ApplicationLifecycleMonitor

object ActivityLifecycleMonitorRegistry {
  @JvmStatic fun registerInstance(monitor: ActivityLifecycleMonitor?) {}
}

object ApplicationLifecycleMonitorRegistry {
  @JvmStatic fun registerInstance(monitor: ApplicationLifecycleMonitor?) {}
}
