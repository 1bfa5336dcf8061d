package expo.modules.kotlin.modules

import android.content.Context

class AppContext(val reactContext: Context?)

abstract class Module {
  lateinit var appContext: AppContext
  abstract fun definition(): Definition
}

class Definition {
  var name = ""
  val functions = mutableMapOf<String, (List<Any>) -> Any?>()

  fun Name(name: String) { this.name = name }
  fun Function(name: String, body: () -> Any?) { functions[name] = { body() } }
  inline fun <reified T> Function(name: String, crossinline body: (T) -> Any?) { functions[name] = { body(it[0] as T) } }
}

fun ModuleDefinition(block: Definition.() -> Unit) = Definition().apply(block)
