package androidx.test.internal.runner.lifecycle

import android.app.Application
import androidx.test.runner.lifecycle.*

class ActivityLifecycleMonitorImpl : ActivityLifecycleMonitor

class ApplicationLifecycleMonitorImpl : ApplicationLifecycleMonitor {
  fun signalLifecycleChange(application: Application, stage: ApplicationStage) {}
}
