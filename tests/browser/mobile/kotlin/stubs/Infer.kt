package com.facebook.infer.annotation

object Assertions {
  fun <T : Any> assertNotNull(value: T?, message: String): T = checkNotNull(value) { message }
}
