package com.facebook.react.bridge

import android.content.Context
import android.content.ContextWrapper
import com.facebook.react.common.LifecycleState

interface JavaScriptModule

class ReactContext(base: Context, private val registry: JavaScriptModule) : ContextWrapper(base) {
  val lifecycleState = LifecycleState.RESUMED
  fun hasActiveReactInstance() = true
  fun <T : JavaScriptModule> getJSModule(type: Class<T>): T = type.cast(registry)
}

class WritableMap {
  fun copy() = this
}

object Arguments {
  fun createMap() = WritableMap()
}

object SoftAssertions {
  fun assertCondition(condition: Boolean, message: String) = check(condition) { message }
}

object ReactSoftExceptionLogger {
  fun logSoftException(category: String, cause: Throwable): Unit = throw AssertionError(category, cause)
}
